// `cluster submit`: submits a job file. The job does not depend on this program afterwards.
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "jobs/job_file.hpp"
#include "jobs/progress.hpp"
#include "jobs/schedules.hpp"
#include "json.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct SubmitOptions {
  ConnectOptions client;
  std::string file;
  JobFileOptions parameters;
  std::vector<std::string> after_jobs;
  std::vector<std::string> uploads;
  ChangeOptions change;
  WaitOption wait;
  bool json = false;
  bool check = false;  // Only check the file.
};

// Adds what `--after` names.
Result<void> add_after(JobSpec& job, const std::vector<std::string>& jobs) {
  if (jobs.empty()) return {};
  JobSettings& settings = job.settings;
  if (job.kind != JobKind::batch || !job.schedule.times.empty()) {
    return Error{Errc::invalid_argument, "--after is only for batches without a schedule"};
  }
  settings.after_jobs.insert(settings.after_jobs.end(), jobs.begin(), jobs.end());
  const auto checked = job.normalized();
  return checked ? Result<void>() : checked.error();
}

// Adds what `--upload` names to all stages.
Result<void> add_uploads(JobSpec& job, const std::vector<std::string>& values) {
  const auto uploads = uploads_of_option(values);
  if (!uploads) return uploads.error();
  for (StageSpec& stage : job.stages)
    stage.settings.uploads.insert(stage.settings.uploads.end(), uploads->begin(), uploads->end());
  return {};
}

int check_job_file(const JobSpec& job, const SubmitOptions& options) {
  if (const auto checked = job.check(); !checked) return fail(checked.error());
  std::size_t tasks = 0;
  for (const StageSpec& stage : job.stages) tasks += stage.instances;
  const std::string kind(word_of(job.kind));
  if (options.json) {
    print_json({{"name", job.name},
                {"kind", kind},
                {"tasks", tasks},
                {"stages", job.stages.size()},
                {"warnings", job.warnings}});
    return 0;
  }
  std::printf("%s is right: a %s of %s in %s\n", options.file.c_str(), kind.c_str(),
              count_of(tasks, "task").c_str(), count_of(job.stages.size(), "stage").c_str());
  if (!job.schedule.times.empty())
    std::printf("%s %s\n", job.name.c_str(), next_run_text(job.schedule).c_str());
  return 0;
}

int cmd_submit(SubmitOptions options) {
  options.parameters.any_service_name = !options.check;
  auto job = read_job_file(options.file, options.parameters);
  if (!job) return fail(job.error());
  if (auto added = add_after(*job, options.after_jobs); !added) return fail(added.error());
  if (auto added = add_uploads(*job, options.uploads); !added) return fail(added.error());
  if (options.check) return check_job_file(*job, options);
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  if (!job->schedule.times.empty())
    return submit_schedule(**client, *job, options.wait, options.json, options.change);
  job->service_settings = {};  // Only `cluster deploy` uses them.
  const auto submitted = (*client)->job_api().submit(*job, options.change).get();
  if (!submitted) return fail(submitted.error());
  if (job->kind == JobKind::service) {
    complain(
        "this service has no versions to go back to, and `cluster scale` does not know it; "
        "`cluster deploy` makes one that has them");
  }
  return report_job(**client, *submitted, options.wait, options.json);
}

}  // namespace

void add_submit(CliCommand program) {
  const auto options = std::make_shared<SubmitOptions>();
  const CliCommand command =
      program.add("submit", "Submit a job file: a service, a batch or a schedule",
                  [options] { return cmd_submit(*options); });
  command
      .option("file", options->file,
              "The job file in TOML (format: docs/reference/jobfile.md); -: standard input")
      .required();
  add_parameters(command, options->parameters);
  command.each(
      "--after", [options](const std::string& job) { options->after_jobs.push_back(job); },
      "Begin when this job has succeeded; JOB:failed and JOB:ended wait for another end; "
      "may be repeated");
  command.each(
      "--upload", [options](const std::string& value) { options->uploads.push_back(value); },
      "SOURCE[:PATH]: a file or directory of this machine for every task; may be repeated");
  command.wait(options->wait, "Show progress until a batch ends or a service is launched");
  command.flag("--check", options->check, "Only check the file");
  command.json(options->json);
  add_change_options(command, options->change);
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
