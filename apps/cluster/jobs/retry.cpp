// `cluster retry`: runs again what has not succeeded of a batch, with corrections.
#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "cli.hpp"
#include "client.hpp"
#include "jobs/job_file.hpp"
#include "jobs/progress.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct RetryOptions {
  ConnectOptions client;
  std::string job;  // Its id or its name.
  std::string file;
  JobFileOptions parameters;
  RerunOptions rerun;
  std::vector<std::uint64_t> indexes;
  std::vector<std::string> uploads;
  std::string resources;
  double cpus = 0;  // 0: it stays.
  double mem = 0;
  ChangeOptions change;
  WaitOption wait;
  bool json = false;
  bool followers = false;
};

Result<RerunOptions> rerun_options_of(const RetryOptions& options) {
  RerunOptions rerun = options.rerun;
  for (const std::uint64_t index : options.indexes)
    rerun.indexes.push_back(static_cast<std::uint32_t>(index));
  auto resources = Resources::parse(options.resources);
  if (!resources) return Error{Errc::invalid_argument, "--resources: " + resources.error().context};
  if (resources->empty() && !options.resources.empty())
    return Error{Errc::invalid_argument,
                 "--resources cannot remove a resource; correct the job file"};
  rerun.resources = *std::move(resources);
  if (options.cpus > 0) rerun.resources.set("cpus", Scalar::from_double(options.cpus));
  if (options.mem > 0) rerun.resources.set("mem", Scalar::from_double(options.mem));
  auto uploads = uploads_of_option(options.uploads);
  if (!uploads) return std::move(uploads).error();
  rerun.uploads = *std::move(uploads);
  if (options.file.empty()) {
    if (options.parameters.parameters.empty()) return rerun;
    return Error{Errc::invalid_argument, "--param needs the job file; name it after the job"};
  }
  auto spec = read_job_file(options.file, options.parameters);
  if (!spec) return std::move(spec).error();
  rerun.spec = *std::move(spec);
  return rerun;
}

void add_rerun_options(CliCommand command, RetryOptions& options) {
  command
      .option("file", options.file,
              "A corrected job file, whose uploads are sent again; -: standard input")
      .not_empty();
  add_parameters(command, options.parameters);
  command
      .option("--upload", options.uploads,
              "SOURCE[:PATH]: replace or add this upload; may be repeated")
      .one_at_a_time();
  command.amount("--cpus", options.cpus, "CPUs for each task of the named or failed stages",
                 Scalar::thousandths(1));
  command.space("--mem", options.mem, "Their memory, in MiB or as in 2GiB", Scalar::whole(1));
  command.option("--resources", options.resources, "Their other resources: \"disk:100\"");
  command
      .option("--only", options.rerun.only,
              "Retry only this stage and those after it; may be repeated")
      .not_empty()
      .one_at_a_time();
  command
      .option("--input", options.rerun.inputs,
              "Retry only the task with this input; may be repeated")
      .one_at_a_time();
  command
      .number("--index", options.indexes, "The same by its index, from 0", 0,
              rules::array_tasks_max)
      .one_at_a_time();
}

// With --followers alone, a job that runs or has succeeded stays as it is.
Result<JobHandle> retry_if_needed(const Client& client, const RetryOptions& options,
                                  const RerunOptions& rerun) {
  const bool is_plain = rerun.stage.empty() && rerun.only.empty() && rerun.inputs.empty() &&
                        rerun.indexes.empty() && !rerun.spec && rerun.uploads.empty() &&
                        rerun.resources.empty() && !options.change.expected_revision;
  if (options.followers && is_plain) {
    const auto jobs = client.job_api().find(options.job).get();
    if (!jobs) return jobs.error();
    const JobInfo& job = jobs->back();
    if (job.state == JobState::active || job.state == JobState::succeeded) return JobHandle{job.id};
  }
  return client.job_api().rerun(options.job, rerun, options.change).get();
}

// The default of a parameter must not replace the value that the job was given.
Result<void> check_kept_parameters(const JobSpec& stored, const JobSpec& file,
                                   const JobFileOptions& given) {
  constexpr std::string_view prefix = "CLUSTER_PARAM_";
  const auto folded = [](std::string name) {
    for (char& c : name)
      c = c == '-' ? '_' : static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    return name;
  };
  const auto& before = stored.stages.front().command.environment;
  for (const auto& [variable, value] : file.stages.front().command.environment) {
    const auto was = before.find(variable);
    if (!variable.starts_with(prefix) || was == before.end() || was->second == value) continue;
    const std::string name = folded(variable.substr(prefix.size()));
    if (std::ranges::any_of(given.parameters,
                            [&](const auto& one) { return folded(one.first) == name; }))
      continue;
    return Error{Errc::invalid_argument,
                 fmt::format("the job has the parameter {}={}, but the file's default is {}; "
                             "choose the value with -p",
                             name, shell_word(was->second), shell_word(value))};
  }
  return {};
}

// A file also replaces what `retry --mem` and `jobs throttle` have set.
void note_changed_sizes(const Client& client, const JobInfo& before) {
  const auto now = client.job_api().get(before.id).get();
  if (!now || !now->spec || !before.spec || now->stages.size() != before.stages.size()) return;
  for (std::size_t i = 0; i < now->spec->stages.size(); ++i) {
    const StageSpec &was = before.spec->stages[i], &is = now->spec->stages[i];
    if (is.resources != was.resources) {
      complain(fmt::format("stage {} now has {} instead of {}", is.name, is.resources.to_string(),
                           was.resources.to_string()));
    }
    if (is.settings.running_max != was.settings.running_max) {
      complain(fmt::format("stage {} now has running_max {} instead of {}", is.name,
                           is.settings.running_max, was.settings.running_max));
    }
  }
}

void offer_followers(const Client& client, const JobHandle& job) {
  const auto skipped = client.job_api().skipped_followers(job.id).get();
  if (!skipped || skipped->empty()) return;
  complain("`cluster retry " + shell_word(job.id) + " --followers` also revives " +
           count_of(skipped->size(), "skipped job") + " after it");
}

int revive_followers(const Client& client, const JobHandle& job) {
  const auto followers = client.job_api().retry_followers(job.id).get();
  if (!followers) return fail(followers.error());
  if (followers->empty()) complain("no skipped job can run after " + job.id);
  int code = 0;
  for (const FollowerRetry& one : *followers) {
    if (!one.problem.empty()) code = 1;
    complain(one.problem.empty() ? "revived job " + one.job
                                 : "job " + one.job + " stays skipped: " + one.problem);
  }
  return code;
}

int cmd_retry(const RetryOptions& options) {
  const auto rerun = rerun_options_of(options);
  if (!rerun) return fail(rerun.error());
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto before = (*client)->job_api().get(options.job).get();
  // A repetition has its first result, even if the name no longer finds the job.
  const bool may_go_on = before || (!options.change.idempotency_key.empty() &&
                                    (!rerun->spec || before.error().code == Errc::not_found));
  if (!may_go_on) return fail(before.error());
  if (before && before->spec && rerun->spec) {
    const auto kept = check_kept_parameters(*before->spec, *rerun->spec, options.parameters);
    if (!kept) return fail(kept.error());
  }
  const auto job = retry_if_needed(**client, options, *rerun);
  if (!job) return fail(job.error());
  if (before && before->id == job->id && rerun->spec) note_changed_sizes(**client, *before);
  if (!options.followers) offer_followers(**client, *job);
  const int code = options.followers ? revive_followers(**client, *job) : 0;
  return std::max(code, report_job(**client, *job, options.wait, options.json));
}

}  // namespace

void add_retry(CliCommand program) {
  const auto options = std::make_shared<RetryOptions>();
  const CliCommand command = program.add("retry", "Rerun the unsuccessful tasks of an ended batch",
                                         [options] { return cmd_retry(*options); });
  command.option("job", options->job, "The job's id, or its name for the latest one")
      .not_empty()
      .required();
  command
      .option("--stage", options->rerun.stage,
              "STAGE,...: also run these again, and all after them, although they succeeded")
      .not_empty();
  add_rerun_options(command, *options);
  command.flag("--followers", options->followers,
               "Also revive the jobs that were skipped because of it, even after its success");
  command.wait(options->wait, "Show progress until the batch ends");
  command.json(options->json);
  add_change_options(command, options->change);
  add_client(command, options->client);
  command.footer(
      "The job keeps its id and its finished results. Prints the id.\n\n"
      "Examples:\n"
      "  cluster retry report\n"
      "  cluster retry sweep sweep.toml             # after you have corrected it or its uploads\n"
      "  cluster retry sweep --input 3 --mem 4GiB\n"
      "  cluster retry report-1f0c9a3b --stage train --wait");
}

}  // namespace cluster::app
