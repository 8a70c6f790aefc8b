// Reads single settings of job files (docs/reference/jobfile.md), for programs that take them as
// options.
#pragma once

#include <string>
#include <vector>

#include "cluster/job_spec.hpp"
#include "cluster/result.hpp"
#include "cluster/task_settings.hpp"

namespace cluster {

struct SettingText {
  std::string key{};     // "network.mode"
  std::string value{};   // JSON, a value as in job files, or text without quotes.
  bool is_item = false;  // Adds the value to a list. Otherwise the last value applies.
  std::string origin{};  // Errors about this setting begin with it. Default: "KEY=VALUE".
};

struct ParsedSettings {
  TaskSettings task{};
  JobSettings job{};
};

Result<ParsedSettings> parse_setting_texts(const std::vector<SettingText>&);

// Returns where a task finds an upload, relative to its sandbox: "." for the sandbox itself.
std::string sandbox_path(const Upload&);

}  // namespace cluster
