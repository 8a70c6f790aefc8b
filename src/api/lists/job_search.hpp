// Applies the filters of a search for jobs. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "api/wire/task_messages.hpp"

namespace cluster::operators {

Result<void> check_job_search(const JobSearchOptions&);

// Returns the filters that depend on no other job, which are all but the name and the limits. The
// request must outlive the result.
std::function<bool(const JobRecord&)> job_filter_of(const wire::SearchJobs&);

// Leaves the jobs that the request selects, the oldest first. Returns how many others match, but
// exceed a limit.
std::uint64_t keep_matching_jobs(std::vector<const JobRecord*>& jobs, const wire::SearchJobs&);

}  // namespace cluster::operators
