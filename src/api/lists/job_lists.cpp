#include "api/lists/job_lists.hpp"

#include <utility>

#include "api/lists/standing.hpp"
#include "cluster/client/listings.hpp"

namespace cluster::operators {
namespace {

// Without the stages.
JobInfo job_summary(const JobRecord& job, const JobCount& counts) {
  const JobSpec& spec = job.spec;
  wire::TaskStanding standing = standing_of(spec);
  JobInfo info{.id = spec.id.value(),
               .name = spec.name,
               .kind = spec.kind,
               .state = shown_state(job),
               .message = job.message,
               .revision = job.revision,
               .service = spec.service,
               .version = spec.version,
               .role = std::move(standing.role),
               .task_class = std::move(standing.task_class),
               .priority = standing.priority,
               .submitted_at = job.submitted_at,
               .ended_at = job.ended_at,
               .counts = counts};
  for (const JobId& other : job.waits_for) info.waits_for.push_back(other.value());
  info.is_held = job.is_held;
  return info;
}

JobTaskInfo job_task_info(const JobTask& task, std::string input) {
  return {.state = static_cast<JobTaskState>(task.state),
          .task = task.task.value(),
          .attempt = task.attempt,
          .failures = task.failures,
          .losses = task.losses,
          .exit = task.exit,
          .retired_at = task.retired_at,
          .result = task.output->result,
          .input = std::move(input)};
}

}  // namespace

JobInfo info_of(const JobRecord& job) {
  JobInfo info = job_summary(job, count_tasks(job));
  for (std::size_t i = 0; i < job.spec.stages.size(); ++i) {
    const StageRecord progress = progress_of(job, i);
    info.stages.push_back({.name = job.spec.stages[i].name,
                           .outcome = static_cast<StageOutcome>(progress.outcome),
                           .counts = count_tasks(job, i),
                           .began_at = progress.began_at,
                           .ended_at = progress.ended_at,
                           .cause = static_cast<StageCause>(progress.cause)});
  }
  return info;
}

JobInfo details_of(const JobRecord& job, JobOptions options) {
  JobInfo info = info_of(job);
  info.spec = job.spec;
  info.retried_at = job.retried_at;
  for (std::size_t i = 0; i < info.stages.size() && i < job.tasks.size(); ++i) {
    if (!options.tasks && job.tasks[i].size() != 1) continue;
    std::vector<std::string> inputs = inputs_of_stage(job.spec.stages[i]);
    inputs.resize(job.tasks[i].size());
    for (std::size_t index = 0; index < inputs.size(); ++index)
      info.stages[i].tasks.push_back(job_task_info(job.tasks[i][index], std::move(inputs[index])));
  }
  return info;
}

ScheduleInfo info_of(const wire::ScheduleRow& row) {
  const ScheduleRecord& record = row.record;
  ScheduleInfo info{.name = record.name,
                    .revision = row.revision,
                    .settings = record.settings,
                    .is_paused = record.is_paused,
                    .changed_at = record.changed_at,
                    .changed_by = record.changed_by,
                    .runs = record.runs,
                    .next = row.next,
                    .coming = row.coming,
                    .waiting = record.waiting,
                    .message = record.message,
                    .skipped = record.skipped,
                    .succeeded_at = record.succeeded_at,
                    .active_run = row.active_run,
                    .problem = row.problem};
  for (std::size_t i = 0; i < Words<JobState>::all.size(); ++i) {
    const auto state = static_cast<JobState>(i);
    if (to_string(state) == row.last_state) info.last_state = state;
  }
  for (const FollowedSchedule& other : record.followed) {
    if (other.ready == WallTime() && !record.is_paused) info.waits_for.push_back(other.name);
  }
  return info;
}

Listing list_of(const wire::JobRows& jobs, WallTime now) {
  std::vector<JobCount> counts;
  counts.reserve(jobs.jobs.size());
  for (const JobRecord& job : jobs.jobs) counts.push_back(count_tasks(job));
  return list_of(jobs, counts, now);
}

Listing list_of(const wire::JobRows& jobs, const std::vector<JobCount>& counts, WallTime now) {
  std::vector<JobInfo> rows;
  rows.reserve(counts.size());
  for (std::size_t i = 0; i < jobs.jobs.size(); ++i)
    rows.push_back(job_summary(jobs.jobs[i], counts[i]));
  return cluster::list_of(rows, now);
}

}  // namespace cluster::operators
