// Finds jobs by what a user typed.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "client.hpp"
#include "model/records.hpp"

namespace cluster::app {

// Returns the job with this id, or else those with this name, the latest one last. Fails with
// `not_found` if there is none; the error names a similar one.
Result<std::vector<JobRecord>> find_jobs(CliClient& client, const std::string& wanted);

// Returns the latest of them with its commands, settings and results, which the list leaves out.
Result<JobRecord> find_whole_job(CliClient&, const std::string& wanted);

// Returns the number of the stage with this name. The error names a similar one.
Result<std::size_t> find_stage(const JobSpec&, const std::string& name);

// Replaces the names of jobs in `after_jobs` by the ids of the latest jobs that have them.
Result<void> find_jobs_before(CliClient&, JobSettings&);

// Like `find_whole_job`, but fails without the permission to read its results and outputs.
Result<JobRecord> find_job_to_read(CliClient&, const std::string& wanted);

}  // namespace cluster::app
