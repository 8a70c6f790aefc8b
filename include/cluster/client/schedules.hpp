// The records of the calls of `Client` about schedules, which run batches repeatedly.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/fields.hpp"
#include "cluster/job_spec.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster {

struct ScheduleInfo {
  std::string name{};
  std::uint64_t revision = 0;  // 0 from masters that do not report it.
  ScheduleSettings settings{};
  bool is_paused = false;
  WallTime changed_at{};
  std::string changed_by{};
  std::vector<std::string> runs{};  // The ids of the jobs that may still run; the latest is last.
  std::optional<JobState> last_state{};  // That of the latest run, if it is still known.
  WallTime next{};                       // When the next run is due; 0: no time is known.
  std::vector<WallTime> coming{};        // `next` and up to 49 times after it.
  std::vector<WallTime> waiting{};  // Times that have passed, and whose runs are still to begin.
  std::vector<std::string> waits_for{};  // The schedules whose next success it waits for.
  std::string message{};                 // The latest time that got no run, and why.
  std::optional<JobSpec> spec{};         // As `ScheduleApi::set` takes it. Lists leave it out.
  std::uint64_t skipped = 0;  // The times that got no run since a run last began or succeeded.
  WallTime succeeded_at{};    // When a run last succeeded; 0: none is known.
  std::string active_run{};   // The id of the oldest run that has not ended.
  std::string problem{};  // Describes skipped and delayed times. Empty: it is on time, or paused.
  CLUSTER_FIELDS(name, revision, settings, is_paused, changed_at, changed_by, runs, last_state,
                 next, coming, waiting, waits_for, message, spec, skipped, succeeded_at, active_run,
                 problem)
};

struct ScheduledTime {
  WallTime at{};
  std::string local_time{};  // In the schedule's time zone: "Sat 2026-01-31 02:00:00".
  CLUSTER_FIELDS(at, local_time)
};

struct SchedulePreview {
  std::vector<ScheduledTime> times{};
  std::vector<std::string> follows{};  // If it runs after other schedules, it has no times.
  CLUSTER_FIELDS(times, follows)
};

// Returns the first `count` times after `after` at which a schedule is due. Needs no cluster.
Result<SchedulePreview> preview_schedule(const ScheduleSettings&, WallTime after,
                                         std::uint32_t count);

}  // namespace cluster
