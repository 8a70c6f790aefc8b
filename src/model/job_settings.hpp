// Settings of a whole batch, beside those of its stages (cluster/task_settings.hpp). The names of
// the fields are also the keys in job files (docs/batch.md).
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/fields.hpp"
#include "cluster/result.hpp"
#include "cluster/task_settings.hpp"
#include "cluster/types.hpp"

namespace cluster {

struct JobSettings {
  // The job begins after these, by their ids: "load", "load:failed" or "load:ended".
  std::vector<std::string> after_jobs{};
  Duration job_time_max{};  // The job fails this long after it was submitted or retried.
  // The job fails if it has not ended by then: "2026-01-31T06:00:00Z". In schedules and job files
  // also "06:00", the next such time of their time zone.
  std::string deadline{};
  // The leading master calls this URL when the job has failed.
  std::string on_failure{};
  // Settings that only newer versions know.
  std::map<std::string, std::string> newer{};
  // `newer` is missing on purpose: its entries stand beside the others.
  CLUSTER_FIELDS(after_jobs, job_time_max, deadline, on_failure)
  friend bool operator==(const JobSettings&, const JobSettings&) = default;
};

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
