// Retries a batch with corrections and a choice of tasks. The masters get a complete spec, which
// they admit like a submission, and ranges of indexes.
#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "api/calendar/deadline.hpp"
#include "api/jobfile/job_defaults.hpp"
#include "api/model/job_graph.hpp"
#include "api/model/project_scope.hpp"
#include "api/model/task_counts.hpp"
#include "api/wire/spec_codec.hpp"
#include "api/wire/task_messages.hpp"
#include "client/jobs/job_finder.hpp"
#include "client/jobs/submit.hpp"
#include "client/receipts.hpp"
#include "client/start.hpp"
#include "cluster/project_names.hpp"
#include "cluster/setting_text.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

bool chooses_tasks(const RerunOptions& rerun) {
  return !rerun.only.empty() || !rerun.inputs.empty() || !rerun.indexes.empty();
}

bool corrects_spec(const RerunOptions& rerun) {
  return rerun.spec || !rerun.uploads.empty() || !rerun.resources.empty();
}

std::string rerun_words(const RerunOptions& rerun) {
  std::string words = rerun.resources.to_string();
  const auto add = [&](char kind, std::string_view text) {
    words += fmt::format(" {}{}:{}", kind, text.size(), text);
  };
  for (const std::string& stage : rerun.only) add('o', stage);
  for (const std::string& input : rerun.inputs) add('i', input);
  for (const std::uint32_t index : rerun.indexes) add('n', std::to_string(index));
  for (const Upload& upload : rerun.uploads) add('u', sandbox_path(upload));
  if (rerun.spec) add('s', wire::encode(*rerun.spec).view());
  return words;
}

// Gives a user's spec what the job has got from its submission or its schedule.
Result<JobSpec> spec_in_place_of(const JobSpec& stored, JobSpec given, WallTime now) {
  const std::string project = project_of(stored);
  auto spec = qualified(std::move(given), project.empty() ? std::string(default_project) : project);
  if (spec) spec = jobfile::normalize(*std::move(spec), now);
  if (!spec) return spec;
  auto deadline =
      schedules::resolve_deadline(spec->settings.deadline, spec->schedule.time_zone, now);
  if (!deadline) return std::move(deadline).error();
  spec->settings.deadline = *std::move(deadline);
  spec->id = stored.id;
  spec->name = stored.name;
  spec->settings.after_jobs = stored.settings.after_jobs;
  for (std::size_t i = 0; i < std::min(spec->stages.size(), stored.stages.size()); ++i) {
    StageSpec& stage = spec->stages[i];
    if (stage.settings.role.empty()) stage.settings.role = stored.stages[i].settings.role;
    const auto& variables = stored.stages[i].command.environment;
    if (const auto time = variables.find("CLUSTER_SCHEDULED_AT"); time != variables.end())
      stage.command.environment[time->first] = time->second;
  }
  return spec;
}

Result<std::set<std::uint32_t>> stages_named_by(const RerunOptions& rerun, const JobSpec& spec) {
  std::set<std::string> names(rerun.only.begin(), rerun.only.end());
  for (const std::string& name : stages_in_list(rerun.stage)) names.insert(name);
  std::set<std::uint32_t> numbers;
  for (std::uint32_t i = 0; i < spec.stages.size(); ++i) {
    if (names.erase(spec.stages[i].name) > 0) numbers.insert(i);
  }
  if (names.empty()) return numbers;
  return find_stage(spec, *names.begin()).error();
}

Result<std::vector<ChosenTasks>> tasks_chosen_by(const RerunOptions& rerun, const JobSpec& spec,
                                                 const std::set<std::uint32_t>& stages) {
  std::vector<ChosenTasks> chosen;
  if (!chooses_tasks(rerun)) return chosen;
  const std::set<std::string> inputs(rerun.inputs.begin(), rerun.inputs.end());
  const std::set<std::uint32_t> indexes(rerun.indexes.begin(), rerun.indexes.end());
  const bool takes_all = inputs.empty() && indexes.empty();
  std::set<std::string> unknown = inputs;
  std::uint32_t largest = 0;
  for (std::uint32_t number = 0; number < spec.stages.size(); ++number) {
    if (!stages.empty() && !stages.contains(number)) continue;
    const StageSpec& stage = spec.stages[number];
    const auto its = inputs.empty() ? std::vector<std::string>() : inputs_of_stage(stage);
    largest = std::max(largest, stage.instances);
    bool continues = false;
    for (std::uint32_t index = 0; index < stage.instances; ++index) {
      const bool has_input = index < its.size() && inputs.contains(its[index]);
      if (has_input) unknown.erase(its[index]);
      const bool is_chosen = takes_all || has_input || indexes.contains(index);
      if (is_chosen && !continues) chosen.push_back({.stage = number, .first = index});
      if (is_chosen) ++chosen.back().count;
      continues = is_chosen;
    }
  }
  const std::string where = (stages.empty() ? "" : "the named stages of ") + spec.id.value();
  if (!unknown.empty()) {
    return Error{
        Errc::not_found,
        fmt::format(
            "no task of {} has the input {}; name each input by itself, as `cluster job` shows it",
            where, shell_word(*unknown.begin()))};
  }
  if (indexes.empty() || *indexes.rbegin() < largest) return chosen;
  return Error{Errc::not_found, fmt::format("no task of {} has the index {}; 0 to {} are right",
                                            where, *indexes.rbegin(), largest - 1)};
}

// Returns the stages with a failed task, or else the unfinished ones that handle no failure.
std::set<std::uint32_t> stages_to_resize(const JobRecord& job) {
  std::set<std::uint32_t> failed, unfinished;
  for (std::uint32_t i = 0; i < job.tasks.size(); ++i) {
    const JobCount count = count_tasks(job, i);
    if (count.failed > 0) failed.insert(i);
    if (count.succeeded < job.tasks[i].size() &&
        job.spec.stages[i].settings.when != StageCondition::failed)
      unfinished.insert(i);
  }
  return failed.empty() ? unfinished : failed;
}

void resize_stages(JobSpec& spec, const std::set<std::uint32_t>& stages, const Resources& amounts) {
  for (std::uint32_t i = 0; i < spec.stages.size(); ++i) {
    if (!stages.contains(i)) continue;
    for (const auto& [name, value] : amounts.values()) {
      spec.stages[i].resources.set(name, value);
      spec.stages[i].assumed_resources.set(name, Scalar());
    }
  }
}

void replace_upload(JobSpec& spec, const Upload& upload) {
  bool is_replaced = false;
  for (StageSpec& stage : spec.stages) {
    for (Upload& known : stage.settings.uploads) {
      if (sandbox_path(known) != sandbox_path(upload)) continue;
      known = upload;
      is_replaced = true;
    }
  }
  if (is_replaced) return;
  for (StageSpec& stage : spec.stages) stage.settings.uploads.push_back(upload);
}

Result<wire::RerunJobRequest> rerun_request_of(const JobRecord& job, const RerunOptions& rerun,
                                               WallTime now) {
  auto spec = rerun.spec ? spec_in_place_of(job.spec, *rerun.spec, now) : Result<JobSpec>(job.spec);
  if (!spec) return std::move(spec).error();
  const auto stages = stages_named_by(rerun, *spec);
  if (!stages) return stages.error();
  auto chosen = tasks_chosen_by(rerun, *spec, *stages);
  if (!chosen) return std::move(chosen).error();
  wire::RerunJobRequest request{job.spec.id, rerun.stage, *std::move(chosen)};
  if (!corrects_spec(rerun)) return request;
  resize_stages(*spec, stages->empty() ? stages_to_resize(job) : *stages, rerun.resources);
  for (const Upload& upload : rerun.uploads) replace_upload(*spec, upload);
  request.spec = *std::move(spec);
  return request;
}

Op<JobHandle> rerun_named_job(Call call, std::string name, RerunOptions rerun,
                              ChangeOptions options) {
  const CallKey key =
      call_key(options.idempotency_key, "rerun_job", name, rerun.stage, rerun_words(rerun));
  const auto first = co_await recall(call, key);
  if (auto earlier = earlier_result<JobHandle>(first)) co_return *std::move(earlier);
  const auto job = co_await find_whole_job(call, name);
  if (!job) co_return job.error();
  const JobHandle handle{.id = job->spec.id.value()};
  auto request = rerun_request_of(*job, rerun, call.host().wall_now());
  if (!request) co_return request.error();
  if (request->spec) {
    auto uploaded = co_await upload_files(call, *request->spec, handle.id);
    if (!uploaded) co_return uploaded.error();
    request->spec = jobfile::stored_part(*std::move(uploaded));
  }
  // The request is derived from the spec that was read, so it must not undo a later correction.
  const bool has_users_revision = options.expected_revision.has_value();
  if (!has_users_revision) options.expected_revision = job->revision;
  auto done = co_await commit_with_result(call, *request, options, key, handle);
  if (done || has_users_revision || done.error().code != Errc::conflict) co_return done;
  if (!is_terminal(job->state))
    co_return Error{Errc::invalid_argument, "the job has not ended; stop it first, or wait"};
  co_return Error{
      Errc::conflict,
      "job " + handle.id +
          " has changed meanwhile, so this retry did nothing; check the job, and try again"};
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<JobHandle> Client::JobApi::rerun(std::string name, RerunOptions rerun,
                                    ChangeOptions options) const {
  // Masters of all versions know a plain retry.
  if (!calls::chooses_tasks(rerun) && !calls::corrects_spec(rerun))
    return retry(std::move(name), {.stage = rerun.stage}, std::move(options));
  name = qualified_name(client_.project_, name);
  return calls::start(client_, calls::rerun_named_job, std::move(name), std::move(rerun),
                      std::move(options));
}

}  // namespace cluster
