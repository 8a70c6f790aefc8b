// Deadlines of jobs (`JobSettings::deadline`) as people write them. They are resolved before a job
// is submitted: by the command line, and for each run of a schedule by the engine.
#pragma once

#include <string>
#include <string_view>

#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::schedules {

// Returns the deadline as a job has it: "2026-01-31T05:00:00Z".
//
// "06:00" is the next such time after `after` in the time zone, which is UTC if it is empty. A date
// with a time is accepted too, and "" stays "". Errors begin with "deadline: " or "time_zone: ".
Result<std::string> resolve_deadline(const std::string& deadline, const std::string& time_zone,
                                     WallTime after);

// Returns the moment that people write for something else than a deadline. "fri 20:00" and
// "sun 24:00" are the next such times after `after` in the time zone, and the other forms are the
// same as above.
Result<WallTime> resolve_time(const std::string& text, const std::string& time_zone,
                              WallTime after);

// True for "06:00", the only form that the runs of a schedule can share.
bool is_time_of_day(std::string_view deadline);

}  // namespace cluster::schedules
