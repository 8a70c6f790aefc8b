// Reads job files: TOML that describes a service or a batch, or the same as JSON.
// docs/reference/jobfile.md defines the format.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "api/jobfile/job_parameters.hpp"
#include "api/model/job.hpp"
#include "api/model/schedule.hpp"
#include "api/model/service.hpp"
#include "cluster/result.hpp"

namespace cluster::jobfile {

// A job file may also say how a service is deployed and scaled, or when a batch runs.
struct JobFile {
  JobSpec job;
  ServiceSettings service;
  ScheduleSettings schedule{};  // Without `times`, there is none.
  // These are valid but probably not meant. Each begins with "NAME:LINE:COLUMN: ".
  std::vector<std::string> warnings{};
  // As the file has them; the deadline of `job` is a point in time unless it has a schedule.
  std::string deadline{};
  std::string time_zone{};
  std::vector<std::string> host_network_stages{};  // See `JobSpec`.
};

enum class JobUse : std::uint8_t {
  deploy,  // Services must have names that `cluster deploy` takes.
  submit,  // Services are started as jobs, which may have any name.
  any,     // Accepts what either accepts. The master checks the rest.
};

// Returns the job that `bytes` describe, with a new id. Errors begin with "NAME:LINE:COLUMN: ".
// Unknown keys are errors that suggest the nearest known key. `parameters` are values for those
// that the file declares.
Result<JobFile> parse_job_file(std::string_view bytes, std::string_view file_name,
                               JobUse use = JobUse::deploy, const ParameterValues& parameters = {});
Result<JobSpec> parse_job(std::string_view bytes, std::string_view file_name);  // To be submitted.

// Converts a value as job files have it, such as `[{ kind = "tmpfs" }]`, to JSON. Returns "" if it
// is no such value.
std::string json_of_value(std::string_view toml);
// Converts a whole TOML file to JSON. Errors begin with "NAME:LINE:COLUMN: ".
Result<std::string> json_of_document(std::string_view toml, std::string_view file_name);

}  // namespace cluster::jobfile
