// Checks and converts the settings of a whole batch (cluster/job_spec.hpp).
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/job_spec.hpp"
#include "cluster/result.hpp"
#include "cluster/task_settings.hpp"
#include "cluster/types.hpp"

namespace cluster {

// An entry of `after_jobs`.
struct JobDependency {
  JobId job{};
  StageCondition when = StageCondition::succeeded;  // `failed` and `ended` also mean: was stopped.
  friend bool operator==(const JobDependency&, const JobDependency&) = default;
};
std::optional<JobDependency> parse_job_dependency(std::string_view);

// The keys of `JobSettings`, sorted.
const std::vector<std::string>& job_setting_names();

// Conversions to and from JSON. Errors begin with the place: "deadline: ...".
std::string to_json(const JobSettings&);
Result<JobSettings> parse_job_settings(std::string_view json);
// For the state and requests. What this version does not understand is kept in `newer`.
Result<JobSettings> read_job_settings(std::string_view json);

// Returns one line that says what is wrong and how to correct it; empty if the settings are valid.
std::string problem_of(const JobSettings&);

}  // namespace cluster
