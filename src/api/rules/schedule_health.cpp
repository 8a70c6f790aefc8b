#include "api/rules/schedule_health.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

namespace cluster::schedules {
namespace {

bool awaits_first_launch(const JobRecord* run) {
  return run->state == JobState::active &&
         std::ranges::all_of(run->stages,
                             [](const StageRecord& stage) { return stage.began_at == WallTime(); });
}

// Long runs that overlap succeed at the rate at which they begin, and hung ones pile up.
constexpr std::uint64_t piled_up_runs_min = 3;

// Runs that catch up on missed times begin together, and count as one.
std::uint64_t piled_up_runs(const std::vector<const JobRecord*>& runs, WallTime success) {
  std::uint64_t count = 0;
  WallTime previous{};
  for (const JobRecord* run : runs) {
    if (is_terminal(run->state) || run->submitted_at <= success) continue;
    if (run->submitted_at - previous > std::chrono::milliseconds(500)) ++count;
    previous = run->submitted_at;
  }
  return count;
}

}  // namespace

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
  // Runs that may overlap wait as jobs. One is late when its successor is there.
  if (record.settings.overlap == RunOverlap::allow && !runs.empty()) {
    health.overdue += static_cast<std::uint64_t>(
        std::count_if(runs.begin(), runs.end() - 1, awaits_first_launch));
    if (const auto piled = piled_up_runs(runs, health.succeeded_at);
        health.overdue == 0 && piled >= piled_up_runs_min) {
      health.overdue = piled;
      health.problem = fmt::format("{} runs have begun without a success; run {} has not ended",
                                   piled, health.active_run);
      return health;
    }
  }
  if (health.overdue == 0) return health;
  const char* fate = health.skipped == 0                ? "delayed"
                     : health.skipped == health.overdue ? "skipped"
                                                        : "skipped or delayed";
  if (record.settings.overlap == RunOverlap::replace) fate = "replaced or skipped";
  const std::string cause =
      health.active_run.empty() ? record.message : "run " + health.active_run + " has not ended";
  health.problem =
      fmt::format("{} {} {}{}{}", health.overdue, health.overdue == 1 ? "run was" : "runs were",
                  fate, cause.empty() ? "" : "; ", cause);
  return health;
}

}  // namespace cluster::schedules
