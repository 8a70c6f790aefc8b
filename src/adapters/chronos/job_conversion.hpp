// Turns Chronos' definitions of jobs into batches with a schedule. Pure.
//
// docs/reference/chronos.md lists the fields. What this cluster cannot do is a finding and never
// ignored silently.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "adapters/json/object_reader.hpp"
#include "api/model/job.hpp"
#include "api/model/schedule.hpp"

namespace cluster::chronos {

using namespace json;

struct ConvertedJob {
  JobSpec job{};  // Has no id yet, and the name that Chronos knows.
  ScheduleSettings schedule{};
  Duration start_grace{};  // See `wire::DeployRequest`.
  bool is_disabled = false;
  std::vector<std::string> parents{};  // The jobs after which it runs, if it has no times.
  Findings findings{};
};

// `now` is when a job begins that says nothing about it. Without it, that is a finding.
ConvertedJob convert_job(const Json& job, std::optional<WallTime> now);

// The name of the schedule that runs a job. Chronos' names may have spaces and #.
std::string schedule_name(std::string_view job);

}  // namespace cluster::chronos
