// Turns the options of `cluster run` into settings of its task and of its job.
#pragma once

#include <string>
#include <vector>

#include "cli.hpp"
#include "cluster/job_spec.hpp"
#include "cluster/result.hpp"
#include "cluster/task_settings.hpp"

namespace cluster::app {

// One option that was given.
struct SettingOption {
  std::string option;  // "--port"
  std::string
      path;  // The setting: "network.ports". Empty: `value` begins with it, as in "KEY=VALUE".
  std::string value;     // JSON, a value as in job files, or text without quotes.
  bool is_item = false;  // Adds the value to a list. Otherwise the last value applies.
};

// Adds the options of `cluster run` for settings of its task.
void add_settings(CliCommand, std::vector<SettingOption>& given);

// Returns options that result in these settings.
std::vector<SettingOption> options_of_settings(TaskSettings);

// An error begins with the option that caused it. Each function leaves out what belongs to the
// other.
Result<TaskSettings> settings_of(const std::vector<SettingOption>& options);
Result<JobSettings> job_settings_of(const std::vector<SettingOption>& options);

}  // namespace cluster::app
