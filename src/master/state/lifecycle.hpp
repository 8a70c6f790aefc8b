// The life of a task in the cluster's state, as one table: phase x event -> phase. An event that is
// not in the table is refused and changes nothing.
//
//                 launch  kill     end      acknowledge  agent lost  framework removed
//   none          open    -        -        -            -           -
//   open          -       killing  ended    -            ended       orphaned
//   killing       -       killing  ended    -            ended       orphaned
//   orphaned      -       orphaned history  -            history     orphaned
//   ended         -       -        -        history      ended       history
//   history       open    -        -        -            -           -
//
// A task has two log entries, its launch and its end; only its agent knows what it does in between.
// The framework of an orphaned task was removed, so nobody can acknowledge the task's end. A task
// in the history is no longer found by its key, and the key may be used again.
// `EndTasks` both ends and acknowledges the tasks of jobs.
// `ResumeTasks` is the only way from `ended` back to `open` (resumption.hpp).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "cluster/task.hpp"

namespace cluster::registry {

enum class TaskPhase : std::uint8_t { none, open, killing, orphaned, ended, history };
inline constexpr std::size_t task_phases = 6;

enum class TaskEvent : std::uint8_t {
  launch,
  kill,
  end,
  acknowledge,
  agent_lost,
  framework_removed,
};
inline constexpr std::size_t task_events = 6;

std::string_view to_string(TaskPhase);
std::string_view to_string(TaskEvent);

// Returns the next phase, or nothing if the event does not fit.
std::optional<TaskPhase> step(TaskPhase, TaskEvent);

// Says why `step` returned nothing: "the task has ended already".
std::string_view why_not(TaskPhase, TaskEvent);

// Returns the phase of a stored task from the fields of its record.
TaskPhase phase_of(TaskState, bool kill_requested, bool framework_active);

// Added to a task's sequence number when the state ends the task itself. Agents count their updates
// from 1, so this end is newer than anything that the agent can have reported.
inline constexpr std::uint64_t lost_sequence_step = std::uint64_t{1} << 32;

}  // namespace cluster::registry
