// Job files that are written as JSON, with the same keys as in TOML (docs/reference/jobfile.md).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cluster/result.hpp"

namespace cluster::jobfile {

// True for text that begins like a JSON object, which no TOML document does.
bool is_json_job(std::string_view text);

struct JsonAsToml {
  std::string toml;
  std::vector<std::string> keys;  // Each has a line of its own.
};

// Errors name the key that is wrong, or the place where the text is no JSON.
Result<JsonAsToml> toml_of_json_job(std::string_view json);

}  // namespace cluster::jobfile
