// A task: what a framework asks an agent to run, and its status.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/resources.hpp"
#include "cluster/result.hpp"
#include "cluster/task_settings.hpp"
#include "cluster/types.hpp"

namespace cluster {

// The states of a task. The numbers are those of Mesos' TaskState.
//
//   staging -> starting -> running -> (killing) -> finished | failed | killed | lost
//
// `error`: refused before launch. `dropped`: the launch never happened.
enum class TaskState : std::uint8_t {
  starting = 0,
  running = 1,
  finished = 2,  // Exited with code 0.
  failed = 3,    // Exited with another code, was killed by an external signal, or could not start.
  killed = 4,    // Ended because it was asked to.
  lost = 5,      // Its agent was lost; the result is unknown.
  staging = 6,   // Committed; the agent may not know it yet.
  error = 7,
  killing = 8,
  dropped = 9,
};

std::string_view to_string(TaskState);  // "running"
bool is_terminal(TaskState);

// Exactly one of `argv` (executed directly) and `shell` (executed by /bin/sh -c) is set.
struct Command {
  std::vector<std::string> argv{};
  std::string shell{};
  std::map<std::string, std::string>
      environment{};  // Added to a minimal environment (PATH, HOME and CLUSTER_*).

  friend bool operator==(const Command&, const Command&) = default;
};

// Identifies the part of a job that a task runs. Only tasks of jobs have one.
struct JobRef {
  JobId job;
  std::uint32_t stage = 0;    // Index into the job's stages.
  std::uint32_t index = 0;    // Index within the stage.
  std::uint32_t attempt = 0;  // 1, 2, ...

  friend bool operator==(const JobRef&, const JobRef&) = default;
  friend auto operator<=>(const JobRef&, const JobRef&) = default;
};

// The specification that a framework submits. It is encoded once (api/wire/spec_codec.hpp) and
// forwarded as those bytes.
struct TaskSpec {
  TaskId id{};  // 1 to 255 of [A-Za-z0-9._-].
  std::string name{};
  Command command{};
  Resources resources{};
  Duration kill_grace = std::chrono::seconds(5);  // Time from SIGTERM to SIGKILL.
  std::map<std::string, std::string> labels{};
  std::optional<JobRef> job{};
  TaskSettings settings{};  // Image, isolation, network, health checks ...
  // For the executor that runs the task (TaskSettings::executor), or for the program that submitted
  // it. The cluster only stores it.
  Bytes data{};
  // The job scheduler sets this to the role that owns the task's job, or to "*". It decides who may
  // see the task's stored usage and output.
  std::string job_role{};

  friend bool operator==(const TaskSpec&, const TaskSpec&) = default;
};

// How a task ended.
struct TaskExit {
  std::int32_t code = 0;    // The exit code, if the task exited.
  std::int32_t signal = 0;  // The signal that ended the task; 0: it exited.

  friend bool operator==(const TaskExit&, const TaskExit&) = default;
};

// The resources that a task has used in its whole run, including restarts in place.
struct TaskTotals {
  // Cached files are not counted. Without cgroups, it is the peak of the largest process.
  std::uint64_t memory_peak_bytes = 0;
  Duration cpu_time{};

  friend bool operator==(const TaskTotals&, const TaskTotals&) = default;
};

// One status update of a task, as reported by its agent and delivered to its framework.
struct TaskStatus {
  TaskId task;
  TaskState state = TaskState::staging;
  // Grows by one with each update of the task; acknowledgements refer to it.
  std::uint64_t sequence = 0;
  std::optional<TaskExit> exit;
  std::string reason;   // One word: "agent_lost", "launch_failed", "memory_limit" ...
  std::string message;  // A sentence for a person.
  AgentId agent;
  WallTime at{};
  // The results of the task's health checks. None: it has no such checks or no result yet, or it
  // has ended.
  std::optional<bool> healthy{};       // The liveness checks succeed.
  std::optional<bool> ready{};         // The readiness checks succeed.
  Bytes data{};                        // From the executor that runs the task, for its framework.
  std::optional<TaskTotals> totals{};  // None: no process has ended, or it was not measured.
  // The task has survived so many OOM kills of its processes. The masters store no count for an
  // ended task; they record events.
  std::uint32_t oom_kills = 0;
  Bytes digests{};  // Only for the masters: identifies the images and outputs of a job's task.

  TypedReason detail() const;  // Returns `reason` and `message` in a form for programs.

  friend bool operator==(const TaskStatus&, const TaskStatus&) = default;
};

}  // namespace cluster
