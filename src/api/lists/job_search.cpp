#include "api/lists/job_search.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <string_view>

#include "api/model/project_scope.hpp"
#include "cluster/project_names.hpp"

namespace cluster::operators {

Result<void> check_job_search(const JobSearchOptions& filter) {
  const auto& known = Words<JobState>::all;
  for (const std::string_view state : filter.states) {
    if (std::ranges::count(known, state) > 0) continue;
    return Error{Errc::invalid_argument, fmt::format("'{}' is no state of a job; the states are {}",
                                                     state, fmt::join(known, ", "))};
  }
  return {};
}

std::function<bool(const JobRecord&)> job_filter_of(const wire::SearchJobs& request) {
  const std::set<std::string_view> states(request.filter.states.begin(),
                                          request.filter.states.end());
  return [&request, states](const JobRecord& job) {
    return (request.project.empty() || is_in_project(request.project, job.spec.id.value())) &&
           (states.empty() || states.contains(state_text(job))) &&
           !(is_terminal(job.state) && job.ended_at < request.filter.since);
  };
}

std::uint64_t keep_matching_jobs(std::vector<const JobRecord*>& jobs,
                                 const wire::SearchJobs& request) {
  const JobSearchOptions& filter = request.filter;
  const auto passes = job_filter_of(request);
  const bool is_id = std::ranges::any_of(
      jobs, [&](const JobRecord* job) { return job->spec.id.value() == filter.name; });
  std::erase_if(jobs, [&](const JobRecord* job) {
    const std::string& id = job->spec.id.value();
    return !passes(*job) ||
           (!filter.name.empty() && filter.name != (is_id ? id : lookup_name_of(job->spec)));
  });
  std::ranges::stable_sort(jobs, {}, &JobRecord::submitted_at);
  std::vector<const JobRecord*> kept;
  std::size_t ended = 0;
  for (auto job = jobs.rbegin(); job != jobs.rend(); ++job) {
    if (filter.limit && kept.size() == *filter.limit) break;
    if (is_terminal((*job)->state) && filter.ended_max && ++ended > *filter.ended_max) continue;
    kept.push_back(*job);
  }
  const std::uint64_t omitted = jobs.size() - kept.size();
  jobs.assign(kept.rbegin(), kept.rend());
  return omitted;
}

}  // namespace cluster::operators
