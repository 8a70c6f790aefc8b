// The times of some schedules, computed in the plainest way from docs/applications/batch.md. The
// engine has a faster way (api/calendar/times.hpp), which this checks.
#pragma once

#include <string>
#include <vector>

#include "api/model/schedule.hpp"
#include "base/random.hpp"
#include "cluster/types.hpp"

namespace cluster::sim {

// `times_between` also knows these times, which suit short histories.
inline constexpr const char* every_minute = "* * * * *";

// Returns settings with one of the schedules that `times_between` knows.
ScheduleSettings any_times(Random&);

// Returns all times of the schedule that are after `after` and not after `until`. Only in 2026 are
// there summer times.
std::vector<WallTime> times_between(const ScheduleSettings&, WallTime after, WallTime until);

// "2026-01-31T02:00:00Z"
std::string time_text(WallTime);

}  // namespace cluster::sim
