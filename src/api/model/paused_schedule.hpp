// How a job's spec says that its schedule is paused.
#pragma once

namespace cluster {

// The key `paused = true` of a job file sets this note. The leader pauses the schedule that it
// stores, and drops the note.
inline constexpr const char* paused_schedule_note = "cluster.paused";

}  // namespace cluster
