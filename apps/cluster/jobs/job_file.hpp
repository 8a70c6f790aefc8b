// Reads the job file that a command names.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli.hpp"
#include "cluster/job_spec.hpp"
#include "cluster/result.hpp"

namespace cluster::app {

// Adds the option that gives parameters their values.
void add_parameters(CliCommand, JobFileOptions& given);

// Reads the values of `--upload`. Unlike in a file, sources begin in the working directory.
Result<std::vector<Upload>> uploads_of_option(const std::vector<std::string>& values);

// Also prints the file's warnings. "-" is standard input, or `piped` if that has been read.
Result<JobSpec> read_job_file(const std::string& path, JobFileOptions,
                              const std::optional<std::string>& piped = {});

}  // namespace cluster::app
