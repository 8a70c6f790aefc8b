#include "master/state/job_files.hpp"

#include <algorithm>

#include "api/model/job_ages.hpp"
#include "api/model/job_task_ids.hpp"
#include "master/state/resumption.hpp"

namespace cluster::registry {

bool lists_failure(const JobRecord* job, const TaskId& task) {
  return job != nullptr &&
         std::ranges::find(job->failures, task, &FailedAttempt::task) != job->failures.end();
}

bool may_lack_young_jobs(const ClusterState& state) {
  const std::uint64_t restored = restored_at(state);
  return restored != 0 && restored >= documents::job_ages.find(state).or_empty().expired_before;
}

bool needs_files_of(const ClusterState& state, const TaskId& task) {
  return state.find(job_of_task_id(task.value())) != nullptr || may_lack_young_jobs(state);
}

wire::JobFilesRelease unneeded_files(const ClusterState& state, const wire::JobFilesQuery& held) {
  wire::JobFilesRelease release;
  if (may_lack_young_jobs(state)) return release;
  for (const TaskId& task : held.outputs) {
    if (!needs_files_of(state, task)) release.tasks.push_back(task);
  }
  for (const TaskId& task : held.logs) {
    const bool is_needed = state.find(TaskKey{jobs_framework(), task}) != nullptr ||
                           lists_failure(state.find(job_of_task_id(task.value())), task);
    if (!is_needed) release.tasks.push_back(task);
  }
  return release;
}

}  // namespace cluster::registry
