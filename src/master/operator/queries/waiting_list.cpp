#include "master/operator/queries/waiting_list.hpp"

#include <algorithm>
#include <chrono>

#include "api/wire/search_messages.hpp"
#include "master/operator/queries/tasks_of_view.hpp"

namespace cluster::operators {

bool WaitingList::has_expired(Time now) const { return now - begun_at > std::chrono::minutes(1); }

bool WaitingList::covers(const WaitingScope& wanted) const {
  return (scope.has_others || !wanted.has_others) &&
         std::ranges::includes(scope.names, wanted.names);
}

bool continues_task_list(const wire::AdminBody& query) {
  const auto* search = query.get_if<wire::SearchTasks>();
  return search != nullptr && search->after && search->job.empty() &&
         id_prefix_of_project(search->project).empty();
}

JobSubmissions submissions_of_waiting(const View& view) {
  JobSubmissions submissions;
  for (const wire::TaskRow& row : view.waiting) {
    if (!row.job) continue;
    const JobRecord* job = view.state.jobs.get(row.job->job);
    submissions.try_emplace(row.job->job, job == nullptr ? WallTime::min() : job->submitted_at);
  }
  return submissions;
}

void drop_outdated_waiting(View& view, const JobSubmissions& submissions) {
  std::erase_if(view.waiting, [&](const wire::TaskRow& row) {
    if (!row.job) return false;
    const JobRef& ref = *row.job;
    const JobRecord* job = view.state.jobs.get(ref.job);
    if (job == nullptr || job->submitted_at != submissions.at(ref.job)) return true;
    return job->state != JobState::active || ref.stage >= job->tasks.size() ||
           ref.index >= job->tasks[ref.stage].size() ||
           job->tasks[ref.stage][ref.index].attempt >= ref.attempt;
  });
}

}  // namespace cluster::operators
