// Job files that are written as JSON, with the same keys as in TOML (docs/reference/jobfile.md).
#pragma once

#include <string>
#include <string_view>

#include "api/jobfile/job_file.hpp"
#include "cluster/result.hpp"

namespace cluster::jobfile {

// True for text that begins like a JSON object, which no TOML document does.
bool is_json_job(std::string_view text);

// Like `parse_job_file`. Errors name the key that is wrong, or the place where the text is no JSON.
Result<JobFile> parse_json_job(std::string_view json, std::string_view file_name, JobUse use,
                               const ParameterValues& parameters);

}  // namespace cluster::jobfile
