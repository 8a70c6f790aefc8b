#include "api/model/task_counts.hpp"

#include <algorithm>

#include "api/model/restart_policy.hpp"

namespace cluster {
namespace {

// Attempts that were skipped after a restore are no launches. Earlier ones are known by their ends.
std::uint32_t launches_of(const JobRecord& job, const JobTask& task) {
  if (job.attempt_base == 0 || task.attempt <= job.attempt_base) return task.attempt;
  const bool has_another =
      task.state == JobTask::State::launched || task.state == JobTask::State::succeeded;
  return std::max(task.attempt - job.attempt_base,
                  task.failures + task.losses + (has_another ? 1 : 0));
}

}  // namespace

JobCount count_tasks(const JobRecord& job, std::size_t stage) {
  JobCount all;
  if (stage >= job.tasks.size()) return all;
  const auto outcome =
      stage < job.stages.size() ? job.stages[stage].outcome : StageRecord::Outcome::open;
  job.tasks[stage].for_each_run([&](std::size_t, std::size_t count, const JobTask& task) {
    all.launches += count * launches_of(job, task);
    all.failures += count * task.failures;
    all.losses += count * task.losses;
    const bool is_idle = job.spec.kind == JobKind::service && !is_wanted(task) &&
                         task.state != JobTask::State::launched;
    if (is_idle || (outcome == StageRecord::Outcome::skipped && is_unneeded(job.stages[stage])))
      return;
    all.total += count;
    switch (effective_state(job.spec, task)) {
      case JobTask::State::waiting:
        all.waiting += outcome == StageRecord::Outcome::open && is_wanted(task) ? count : 0;
        break;
      case JobTask::State::launched: all.launched += count; break;
      case JobTask::State::succeeded: all.succeeded += count; break;
      case JobTask::State::failed: all.failed += count; break;
    }
  });
  return all;
}

JobCount count_tasks(const JobRecord& job) {
  JobCount all;
  for (std::size_t stage = 0; stage < job.tasks.size(); ++stage) {
    const JobCount one = count_tasks(job, stage);
    for (auto number :
         {&JobCount::total, &JobCount::waiting, &JobCount::launched, &JobCount::succeeded,
          &JobCount::failed, &JobCount::launches, &JobCount::failures, &JobCount::losses}) {
      all.*number += one.*number;
    }
  }
  return all;
}

}  // namespace cluster
