#include "api/lists/job_lists.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "api/lists/standing.hpp"
#include "api/lists/work_cells.hpp"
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
               .state = job.state,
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
  return info;
}

JobTaskInfo job_task_info(const JobTask& task) {
  return {.state = static_cast<JobTaskState>(task.state),
          .task = task.task.value(),
          .attempt = task.attempt,
          .failures = task.failures,
          .losses = task.losses,
          .exit = task.exit,
          .retired_at = task.retired_at,
          .result = task.output->result};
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
                           .ended_at = progress.ended_at});
  }
  return info;
}

JobInfo details_of(const JobRecord& job, JobOptions options) {
  JobInfo info = info_of(job);
  info.spec = job.spec;
  info.retried_at = job.retried_at;
  for (std::size_t i = 0; i < info.stages.size() && i < job.tasks.size(); ++i) {
    if (!options.tasks && job.tasks[i].size() != 1) continue;
    for (const JobTask& task : job.tasks[i]) info.stages[i].tasks.push_back(job_task_info(task));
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

namespace cluster {
namespace {

// Shows how many tasks of a batch have ended: "12/1000".
Cell job_tasks_cell(const JobInfo& job) {
  const JobCount& count = job.counts;
  if (job.kind == JobKind::service || count.total < 2) return operators::number_cell(count.total);
  return Cell::number(
      static_cast<std::int64_t>(count.total),
      std::to_string(count.succeeded + count.failed) + "/" + std::to_string(count.total));
}

Cell job_message_cell(const JobInfo& job) {
  if (!job.message.empty() || job.waits_for.empty()) return job.message;
  return {job.message, fmt::format("waits for {}", fmt::join(job.waits_for, ","))};
}

}  // namespace

Listing list_of(const std::vector<JobInfo>& jobs, WallTime now) {
  work_cells::StandingColumns columns;
  for (const JobInfo& job : jobs) columns.add(job);
  Listing list({{"id", "JOB"},
                {"name", "NAME"},
                {"kind", "KIND"},
                columns.role(),
                columns.task_class(),
                columns.priority(),
                {"state", "STATE"},
                {"tasks", "TASKS"},
                {"waiting", "WAITING"},
                {"launched", "LAUNCHED"},
                {"succeeded", "SUCCEEDED"},
                {"failed", "FAILED"},
                {"launches", ""},
                {"failures", "FAILURES"},
                {"losses", "LOSSES"},
                {"submitted", "AGE"},
                {"ended", ""},
                {"message", "MESSAGE"}});
  std::vector<const JobInfo*> sorted;
  sorted.reserve(jobs.size());
  for (const JobInfo& job : jobs) sorted.push_back(&job);
  std::ranges::stable_sort(sorted, std::greater{},
                           [](const auto* job) { return job->submitted_at; });
  for (const JobInfo* job : sorted) {
    const JobCount& count = job->counts;
    list.add({job->id, job->name, job->kind == JobKind::service ? "service" : "batch", job->role,
              work_cells::text_or_none(job->task_class), operators::number_cell(job->priority),
              std::string(to_string(job->state)), job_tasks_cell(*job),
              operators::number_cell(is_terminal(job->state) ? 0 : count.waiting),
              operators::number_cell(count.launched), operators::number_cell(count.succeeded),
              operators::number_cell(count.failed), operators::number_cell(count.launches),
              operators::number_cell(count.failures), operators::number_cell(count.losses),
              operators::time_cell(job->submitted_at, now),
              job->ended_at == WallTime{} ? Cell::none() : Cell(utc_text(job->ended_at)),
              job_message_cell(*job)});
  }
  return list;
}

Listing list_of(const std::vector<JobFailure>& failures) {
  Listing list(
      {{"task", "FAILED TASK"}, {"attempts", "ATTEMPTS"}, {"exit", "EXIT"}, {"why", "WHY"}});
  for (const JobFailure& one : failures) {
    Cell exit = one.exit ? Cell::number(one.exit->code) : Cell::none();
    if (one.exit && one.exit->signal != 0)
      exit = Cell::number(128 + one.exit->signal, fmt::format("signal {}", one.exit->signal));
    const bool has_both = !one.reason.empty() && !one.message.empty();
    list.add({one.task, Cell::number(one.attempts), exit,
              one.reason + (has_both ? ": " : "") + one.message});
  }
  return list;
}

}  // namespace cluster
