#include "master/controllers/schedules/changes.hpp"

#include <algorithm>
#include <utility>

#include "api/calendar/deadline.hpp"
#include "api/calendar/times.hpp"
#include "api/model/failure_hook.hpp"
#include "api/model/importance.hpp"
#include "api/model/paused_schedule.hpp"
#include "api/rules/schedule_health.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/check.hpp"
#include "base/reasons/sentences.hpp"
#include "base/task/spec_rules.hpp"
#include "base/text/base64.hpp"
#include "master/controllers/schedules/followers.hpp"
#include "master/state/quota_rules.hpp"
#include "master/state/size_rules.hpp"

namespace cluster::schedules {
namespace {

constexpr std::size_t name_size_max = 200;  // Ids of runs are longer by 17.
// One log entry holds the record, with the job as Base64, and the job of a run.
constexpr std::size_t job_size_max = 384u << 10;

Error wrong_schedule(std::string what) { return {Errc::invalid_argument, std::move(what)}; }

Result<JobSpec> job_of_run(JobSpec job, const std::string& schedule, const std::string& time_zone,
                           WallTime time) {
  job = with_inherited_hook(std::move(job));
  job.id = JobId(run_id(schedule, time));
  for (StageSpec& stage : job.stages) {
    stage.command.environment["CLUSTER_SCHEDULED_AT"] = iso_time(time);
  }
  auto deadline = resolve_deadline(job.settings.deadline, time_zone, time);
  if (!deadline) return std::move(deadline).error();
  job.settings.deadline = *std::move(deadline);
  return job;
}

// A role may have got a lower maximum since the schedule was submitted. Its runs go on within it.
void limit_importance(const ClusterState& state, JobSpec& run) {
  for (const auto& [name, role] : state.roles()) {
    const ImportanceLimit& most = role.importance;
    for (StageSpec& stage : run.stages) {
      if (!rules::is_role_within(role_of(stage), name)) continue;
      TaskSettings& settings = stage.settings;
      if (most.task_class != TaskClass::standard &&
          importance_of_waiting(stage).task_class > most.task_class) {
        settings.task_class = most.task_class;
      }
      if (most.has_priority) settings.priority = std::min(settings.priority, most.priority);
    }
  }
  CLUSTER_CHECK(problem_of_importance(run, state.roles()).empty(), "a run obeys its role's maximum",
                run.id);
}

std::string problem_of_schedule(const wire::DeployRequest& request) {
  const JobSpec& job = request.job;
  if (job.kind != JobKind::batch) {
    return "a schedule runs batches; remove kind = \"service\" or the schedule";
  }
  if (std::string problem = rules::problem_of_scoped_id("the schedule's name", job.name);
      !problem.empty()) {
    return problem;
  }
  if (job.name.size() > name_size_max) {
    return "the schedule's name has over " + std::to_string(name_size_max) + " characters";
  }
  if (!job.settings.after_jobs.empty()) {
    return "after_jobs: a schedule follows others with times such as \"after extract, load\"";
  }
  const std::string& deadline = job.settings.deadline;
  if (!deadline.empty() && !is_time_of_day(deadline)) {
    return "deadline: \"" + deadline.substr(0, 60) +
           "\" cannot be that of each run; write a time of day such as \"06:00\"";
  }
  const auto run = job_of_run(job, job.name, request.schedule.time_zone, {});
  return run ? problem_of(*run) : run.error().context;
}

}  // namespace

Result<ChangedSchedule> create(const ScheduleRecord* known, const wire::DeployRequest& request,
                               const std::string& by, WallTime at) {
  if (std::string problem = problem_of_schedule(request); !problem.empty()) {
    return wrong_schedule(std::move(problem));
  }
  if (std::string problem = problem_of(request.settings); !problem.empty()) {
    return wrong_schedule(std::move(problem));
  }
  if (auto times = Times::parse(request.schedule); !times) return std::move(times).error();
  JobSpec job = request.job;
  job.id = JobId(job.name);  // Submitting the same file again must make no difference.
  job.service.clear();
  job.version = 0;
  const Bytes encoded = wire::encode(job);
  if (encoded.size() > job_size_max) {
    return wrong_schedule("a scheduled job has at most 384 KiB, not " +
                          std::to_string(encoded.size() >> 10) + "; put large texts into files");
  }
  ScheduleRecord record = known == nullptr ? ScheduleRecord{.name = job.name} : *known;
  const ScheduleSettings& before = record.settings;
  const bool has_same_times =
      before.times == request.schedule.times && before.time_zone == request.schedule.time_zone;
  // A time that is due at this moment keeps its run.
  if (known == nullptr || !has_same_times) {
    record.last = std::chrono::floor<WallTime::duration>(at - request.start_grace);
    record.waiting.clear();
  }
  record.settings = request.schedule;
  record.notes = request.settings.notes;
  if (record.notes.erase(paused_schedule_note) > 0) {
    record.is_paused = true;
    record.waiting.clear();
  }
  record.job.clear();
  append_base64(encoded.view(), record.job);
  if (known == nullptr || record != *known) {
    record.changed_at = at;
    record.changed_by = by;
  }
  return ChangedSchedule{.record = std::move(record)};
}

Result<ChangedSchedule> change(const ClusterState& state, ScheduleRecord record,
                               wire::ScheduleAction action, WallTime at) {
  switch (action) {
    case wire::ScheduleAction::pause:
      record.is_paused = true;
      record.waiting.clear();
      break;
    case wire::ScheduleAction::resume:
      if (record.is_paused) {
        record.last = at;
        if (reasons::is_pause_of_schedule(record.message)) record.message.clear();
        skip_successes(state, record);
      }
      record.is_paused = false;
      break;
    case wire::ScheduleAction::run: {
      WallTime time = std::chrono::floor<std::chrono::seconds>(at);
      // The id of a run names a second, in which another one may have begun and ended.
      const auto has_ended = [&](WallTime one) {
        const JobRecord* job = state.find(JobId(run_id(record.name, one)));
        return job != nullptr && is_terminal(job->state);
      };
      while (has_ended(time)) time += std::chrono::seconds(1);
      auto jobs = begin_run(state, record, time);
      if (!jobs) return std::move(jobs).error();
      std::string run = run_id(record.name, time);
      return ChangedSchedule{
          .record = std::move(record), .jobs = *std::move(jobs), .run = std::move(run)};
    }
    case wire::ScheduleAction::remove: break;
  }
  return ChangedSchedule{.record = std::move(record)};
}

Result<std::vector<JobSpec>> begin_run(const ClusterState& state, ScheduleRecord& record,
                                       WallTime time) {
  auto job = job_of(record);
  if (!job) return std::move(job).error();
  auto run = job_of_run(*std::move(job), record.name, record.settings.time_zone, time);
  if (!run) return std::move(run).error();
  if (std::string problem = registry::problem_of_quota(state, *run); !problem.empty()) {
    return registry::role_limit_error(*run, std::move(problem));
  }
  if (state.find(run->id) == nullptr) {
    registry::ClusterSize growth = registry::growth_by_job(*run);
    // The memory of other jobs stops no schedule. `job_size_max` bounds that of one run.
    if (runs_going_on(state, record).empty()) growth.job_bytes = 0;
    if (auto fits = registry::check_growth(state, growth); !fits) return fits.error();
  }
  if (const std::string problem = problem_of_importance(*run, state.roles()); !problem.empty()) {
    limit_importance(state, *run);
    record.message = "the run at " + iso_time(time) + " was demoted: " + problem;
  }
  const std::string& id = run->id.value();
  record.succeeded_at = health_of(record, state.jobs()).succeeded_at;
  record.skipped = 0;
  record.runs = runs_going_on(state, record);
  if (std::ranges::find(record.runs, id) == record.runs.end()) record.runs.push_back(id);
  if (record.runs.size() > runs_max) record.runs.erase(record.runs.begin());
  if (state.find(run->id) != nullptr) return std::vector<JobSpec>();
  return std::vector<JobSpec>{*std::move(run)};
}

std::vector<std::string> runs_going_on(const ClusterState& state, const ScheduleRecord& record) {
  std::vector<std::string> going_on = record.runs;
  std::erase_if(going_on, [&](const std::string& id) {
    const JobRecord* job = state.find(JobId(id));
    return job == nullptr || is_terminal(job->state);
  });
  // The record forgets runs that have ended, but they can be retried.
  const std::string prefix = record.name + ".";
  auto run = state.jobs().lower_bound(JobId(prefix));
  for (; run != state.jobs().end() && run->first.value().starts_with(prefix); ++run) {
    const std::string& id = run->first.value();
    if (run->second.retried_at == WallTime() || is_terminal(run->second.state)) continue;
    if (!time_of_run(record.name, id) || std::ranges::count(going_on, id) > 0) continue;
    // Another team may have had a schedule of this name.
    const auto job = job_of(record);
    if (job && role_of(*job) == role_of(run->second.spec)) going_on.insert(going_on.begin(), id);
  }
  return going_on;
}

}  // namespace cluster::schedules
