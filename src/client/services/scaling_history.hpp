// Reads recorded metrics, on which `replay_scaling` tries rules.
//
//   time,instances,requests                CSV: the columns are named after the rules
//   2026-03-02T08:00:00Z,3,240
//
//   {"time": 1772438400, "requests": 240}  or one JSON object on each line
//
// Semicolons and tabs may replace the commas, and a decimal comma the point, as in files of
// spreadsheets. `time` is a date as above, or seconds since 1970. The column `instances` may be
// missing.
#pragma once

#include <string_view>
#include <vector>

#include "api/model/service.hpp"
#include "api/rules/scaling_replay.hpp"
#include "cluster/result.hpp"

namespace cluster::calls {

// Errors begin with "line N: ". The values are in the order of time, whatever the file's order is.
Result<std::vector<services::RecordedValues>> parse_scaling_history(std::string_view text,
                                                                    const ScalingSettings&);

}  // namespace cluster::calls
