// Uploads the local files of a job for the commands that submit one.
#pragma once

#include <string>
#include <vector>

#include "client.hpp"
#include "model/job.hpp"

namespace cluster::app {

// Reads the uploads and sets their digests. Relative sources begin beside `job_file`, or without
// one in the working directory.
Result<std::vector<Bytes>> pack_files(JobSpec&, const std::string& job_file);

// Also sends them. `name` is the job's id, or the name of its service or schedule.
Result<void> upload_files(CliClient&, JobSpec&, const std::string& name,
                          const std::string& job_file = {});

}  // namespace cluster::app
