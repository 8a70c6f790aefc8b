// Finds jobs by the names that users give.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "api/model/records.hpp"
#include "api/wire/task_messages.hpp"
#include "client/call.hpp"
#include "cluster/client/jobs.hpp"

namespace cluster::calls {

// Yields the oldest job first.
Op<wire::FoundJobs> select_jobs(Call, wire::SearchJobs);
// Yields all jobs that the call shows.
Op<wire::FoundJobs> jobs_in_scope(const Call&);
// Yields the jobs of all projects that have not ended.
Op<wire::FoundJobs> open_jobs(const Call&);

// Yields the job with this id, or else those with this name, the latest one last. Fails with
// `not_found` if there is none; the error names a similar one. Only the latest `ended_max` of the
// ended jobs are included.
Op<std::vector<JobRecord>> find_jobs(Call, std::string wanted, std::uint32_t ended_max = 1000);

// Yields the latest of them with its commands, settings and results, which the list leaves out.
Op<JobRecord> find_whole_job(Call, std::string wanted);

// Converts a whole job, and asks why its tasks have failed.
Op<JobInfo> describe_job(Call, JobRecord, JobOptions);

// Returns the number of the stage with this name. The error names a similar one.
Result<std::size_t> find_stage(const JobSpec&, const std::string& name);

}  // namespace cluster::calls
