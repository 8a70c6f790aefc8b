// Several commands do this with schedules.
#pragma once

#include <string>

#include "cli.hpp"
#include "cluster/client.hpp"

namespace cluster::app {

// Creates or replaces a schedule, and prints its name. Returns the exit code. `wait` is refused.
int submit_schedule(const Client&, const JobSpec&, WaitOption wait = {}, bool as_json = false,
                    const ChangeOptions& = {});

// Says when the schedule is due next: "runs next at 2026-01-31T01:00:00Z (in 3h)".
std::string next_run_text(const ScheduleSettings&);

std::string seconds_text(WallTime);  // "2026-01-31T01:00:00Z"

}  // namespace cluster::app
