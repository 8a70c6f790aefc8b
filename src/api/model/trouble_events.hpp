// The kinds of events about tasks that run badly or not at all
// (docs/applications/events.md#trouble).
#pragma once

#include <chrono>

namespace cluster::trouble {

inline constexpr const char* task_unready = "task_unready";
inline constexpr const char* task_ready = "task_ready";
inline constexpr const char* task_oom_killed = "task_oom_killed";
inline constexpr const char* service_crash_loop = "service_crash_loop";
inline constexpr const char* service_stable = "service_stable";
inline constexpr const char* job_waiting = "job_waiting";
inline constexpr const char* schedule_skipped = "schedule_skipped";
inline constexpr const char* schedule_delayed = "schedule_delayed";

// The reason of both readiness events if the task has not been ready since its start.
inline constexpr const char* reason_starting = "starting";

// `why` and `doctor` mention trouble for this long.
inline constexpr std::chrono::hours recent{1};

}  // namespace cluster::trouble
