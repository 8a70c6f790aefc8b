#include "api/rules/schedule_health.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace cluster::schedules {

ScheduleHealth health_with_runs(const ScheduleRecord& record,
                                const std::vector<const JobRecord*>& runs) {
  ScheduleHealth health{.skipped = record.skipped, .succeeded_at = record.succeeded_at};
  WallTime success{};
  for (const JobRecord* run : runs) {
    if (!is_terminal(run->state) && health.active_run.empty())
      health.active_run = run->spec.id.value();
    if (run->state == JobState::succeeded) success = std::max(success, run->ended_at);
  }
  health.succeeded_at = std::max(health.succeeded_at, success);
  if (health.active_run.empty() && success > record.skipped_at) health.skipped = 0;
  if (record.is_paused) return health;
  // A replacement always waits for a moment, until the run before it has stopped.
  const bool is_blocked =
      !health.active_run.empty() && record.settings.overlap != RunOverlap::replace;
  health.overdue = health.skipped + (is_blocked ? record.waiting.size() : 0);
  if (health.overdue == 0) return health;
  const char* fate = health.skipped == 0                ? "delayed"
                     : health.skipped == health.overdue ? "skipped"
                                                        : "skipped or delayed";
  const std::string cause =
      health.active_run.empty() ? record.message : "run " + health.active_run + " has not ended";
  health.problem =
      fmt::format("{} {} {}{}{}", health.overdue, health.overdue == 1 ? "run was" : "runs were",
                  fate, cause.empty() ? "" : "; ", cause);
  return health;
}

}  // namespace cluster::schedules
