// Several commands do this with schedules.
#pragma once

#include <optional>
#include <string>

#include "client.hpp"
#include "job_files/job_file.hpp"
#include "model/schedule.hpp"

namespace cluster::app {

// Creates or replaces the schedule that a job file describes, and prints its name. Returns the exit
// code. `waits`: the user has asked to wait for the job's end.
int submit_schedule(CliClient&, const JobFile&, bool waits);

// Says when the schedule is due next: "runs next at 2026-01-31T01:00:00Z (in 3h)".
std::string next_run_text(const ScheduleSettings&);

// Returns the job file of a schedule, or of one of its runs. `job` is null if the schedule itself
// is meant. None: there is no such schedule.
std::optional<std::string> scheduled_job_toml(CliClient&, const std::string& schedule,
                                              const JobSpec* job);

}  // namespace cluster::app
