#include "master/operator/queries/waiting_count.hpp"

#include <algorithm>

#include "master/operator/queries/tasks_of_view.hpp"
#include "master/operator/queries/view_counts.hpp"
#include "master/state/access_objects.hpp"

namespace cluster::operators {

std::string WaitingCount::notice() const {
  return "only " + std::to_string(listed) + " of " + std::to_string(total) +
         " waiting tasks are listed";
}

WaitingCount waiting_count_of(const View& view, const registry::CallerRights& rights,
                              const std::vector<std::string>& sorted_jobs,
                              const std::string& project) {
  JobTally tally = sorted_jobs.empty() ? tally_jobs(view, rights, project) : JobTally();
  for (const std::string& id : sorted_jobs) {
    const JobRecord* job = view.state.jobs.get(JobId(id));
    if (job != nullptr && rights.allows(Right::view, registry::object_of(job->spec)))
      tally.add(*job);
  }
  WaitingCount count{.total = tally.waiting_tasks};
  const TasksOfView tasks(view, rights);
  tasks.each({.launched = false, .history_max = 0, .project = project}, [&](const KnownTask& task) {
    const std::optional<JobRef>& ref = task.job();
    if (sorted_jobs.empty() || (ref && std::ranges::binary_search(sorted_jobs, ref->job.value())))
      ++count.listed;
    return true;
  });
  return count;
}

std::uint64_t count_unlisted_tasks(const View& view, const registry::CallerRights& rights,
                                   const std::vector<std::string>& sorted_jobs,
                                   const std::string& project) {
  // The scheduler truncates neither a queue nor an array to fewer rows.
  constexpr std::size_t truncated_rows_min = 1000;
  if (view.waiting.size() < truncated_rows_min) return 0;
  const WaitingCount count = waiting_count_of(view, rights, sorted_jobs, project);
  return count.is_truncated() ? count.total - count.listed : 0;
}

}  // namespace cluster::operators
