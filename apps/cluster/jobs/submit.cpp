// `cluster submit`: submits a job file. The job does not depend on this program afterwards.
#include <cstdio>
#include <filesystem>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "job_files/job_file.hpp"
#include "job_files/run_settings.hpp"
#include "job_finder.hpp"
#include "job_result.hpp"
#include "jobs/job_uploads.hpp"
#include "jobs/schedules.hpp"
#include "model/uploads.hpp"
#include "text.hpp"
#include "wire/task_messages.hpp"

namespace cluster::app {
namespace {

struct SubmitOptions {
  ConnectOptions client;
  std::string file;
  ParameterValues parameters;
  std::vector<std::string> after_jobs;
  std::vector<SettingOption> uploads;
  bool wait = false;
  bool check = false;  // Only check the file.
};

// Adds what `--after` names.
Result<void> add_after(JobFile& file, const std::vector<std::string>& jobs) {
  if (jobs.empty()) return {};
  JobSettings& settings = file.job.settings;
  if (file.job.kind != JobKind::batch || !file.schedule.times.empty()) {
    return Error{Errc::invalid_argument, "--after is only for batches without a schedule"};
  }
  settings.after_jobs.insert(settings.after_jobs.end(), jobs.begin(), jobs.end());
  const std::string problem = problem_of(settings);
  return problem.empty() ? Result<void>() : Error{Errc::invalid_argument, problem};
}

// Adds what `--upload` names to all stages. Unlike in the file, sources begin in the working
// directory.
Result<void> add_uploads(JobSpec& job, const std::vector<SettingOption>& options) {
  auto given = settings_of(options);
  if (!given) return std::move(given).error();
  for (Upload& upload : given->uploads) {
    const std::string path = path_of(upload);
    std::error_code ignored;
    upload = {.source = std::filesystem::absolute(upload.source, ignored).string(),
              .path = path.empty() ? "." : path};
    for (StageSpec& stage : job.stages) stage.settings.uploads.push_back(upload);
  }
  return {};
}

int cmd_submit(const SubmitOptions& options) {
  auto file = read_job_file(options.file, options.check ? JobUse::deploy : JobUse::submit,
                            options.parameters);
  if (!file) return fail(file.error());
  JobSpec* job = &file->job;
  const bool is_scheduled = !file->schedule.times.empty();
  if (auto added = add_after(*file, options.after_jobs); !added) return fail(added.error());
  if (auto added = add_uploads(*job, options.uploads); !added) return fail(added.error());
  if (options.check) {
    if (auto packed = pack_files(*job, options.file); !packed) return fail(packed.error());
    std::size_t tasks = 0;
    for (const StageSpec& stage : job->stages) tasks += stage.instances;
    std::printf("%s is right: a %s of %s in %s\n", options.file.c_str(),
                job->kind == JobKind::service ? "service" : "batch",
                count_of(tasks, "task").c_str(), count_of(job->stages.size(), "stage").c_str());
    if (is_scheduled) {
      std::printf("%s %s\n", job->name.c_str(), next_run_text(file->schedule).c_str());
    }
    return 0;
  }
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  if (auto sent =
          upload_files(**client, *job, is_scheduled ? job->name : job->id.value(), options.file);
      !sent)
    return fail(sent.error());
  if (is_scheduled) return submit_schedule(**client, *file, options.wait);
  if (auto found = find_jobs_before(**client, job->settings); !found) return fail(found.error());
  auto submitted = ask_any_when_able(**client, wire::SubmitJobRequest{.job = *job});
  if (!submitted) return fail(submitted.error());
  std::printf("%s\n", job->id.value().c_str());
  std::fflush(stdout);
  if (job->kind == JobKind::service) {
    complain(
        "this service has no versions to go back to, and `cluster scale` does not know it; "
        "`cluster deploy` makes one that has them");
  }
  return options.wait ? follow_job(**client, job->id) : 0;
}

}  // namespace

void add_submit(CliCommand program) {
  const auto options = std::make_shared<SubmitOptions>();
  const CliCommand command =
      program.add("submit", "Submit a job file: a service, a batch or a schedule",
                  [options] { return cmd_submit(*options); });
  command
      .option("file", options->file,
              "The job file in TOML (format: docs/jobfile.md); -: standard input")
      .required();
  add_parameters(command, options->parameters);
  command.each(
      "--after", [options](const std::string& job) { options->after_jobs.push_back(job); },
      "Begin when this job has succeeded; JOB:failed and JOB:ended wait for another end; "
      "may be repeated");
  command.each(
      "--upload",
      [options](const std::string& value) {
        options->uploads.push_back({"--upload", "uploads", value, true});
      },
      "SOURCE[:PATH]: a file or directory of this machine for every task; may be repeated");
  command.flag("--wait", options->wait,
               "Show progress until a batch ends or a service is launched");
  command.flag("--check", options->check, "Only check the file");
  add_client(command, options->client);
  command.footer(
      "Prints the job's id, or the name of a schedule. Errors in the file name its line and "
      "column.\n\n"
      "Examples:\n"
      "  cluster submit report.toml -p date=2026-01-31\n"
      "  cluster submit report.toml --after load\n"
      "  cluster submit web.toml           a service:\n"
      "      name = \"web\"\n"
      "      kind = \"service\"\n"
      "      instances = 3\n"
      "      shell = \"exec python3 -m http.server $((8000 + CLUSTER_INDEX))\"\n"
      "      cpus = 0.2\n"
      "      mem = 64\n"
      "  cluster submit --wait sums.toml   a batch of two stages:\n"
      "      name = \"sums\"\n"
      "      [[stage]]\n"
      "      name = \"map\"\n"
      "      instances = 10\n"
      "      attempts = 3\n"
      "      shell = \"seq $CLUSTER_INDEX 100 > /tmp/part.$CLUSTER_INDEX\"\n"
      "      [[stage]]\n"
      "      name = \"reduce\"\n"
      "      after = [\"map\"]\n"
      "      shell = \"cat /tmp/part.* | wc -l\"");
}

}  // namespace cluster::app
