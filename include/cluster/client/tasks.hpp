// The records in which a `Client` (cluster/client.hpp) describes tasks and their resource usage.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/fields.hpp"
#include "cluster/result.hpp"
#include "cluster/task.hpp"
#include "cluster/types.hpp"
#include "cluster/usage.hpp"

namespace cluster {

// A task, or an instance of a job that waits for its launch.
struct TaskInfo {
  std::string id{};
  std::string framework{};  // Ids are unique within a framework.
  std::string name{};
  TaskState state = TaskState::staging;
  std::string why{};  // Says why it waits, if it has no agent yet.
  std::optional<TaskExit> exit{};
  std::string reason{};  // One word: "agent_lost", "launch_failed", "memory_limit" ...
  std::string message{};
  std::optional<bool> healthy{};  // None: it has no such check, or no result yet.
  std::optional<bool> ready{};
  std::string job{};  // Empty: it belongs to no job, and the next three are 0.
  std::uint32_t stage = 0;
  std::uint32_t index = 0;
  std::uint32_t attempt = 0;
  std::string role{};
  std::string task_class{};
  std::uint32_t priority = 0;
  Resources resources{};
  std::string agent{};  // Empty: it has not been launched.
  std::string hostname{};
  std::optional<Endpoint> agent_endpoint{};
  WallTime launched_at{};
  WallTime updated_at{};
  Bytes data{};  // Its result, or the data of its executor. Lists may omit it.
  std::optional<TaskTotals> totals{};  // None: no process has ended, or it was not measured.
  std::string address{};               // Its address on the task network. Empty: it has none.
  TypedReason detail{};                // Restates `why`, or `reason` and `message`, for programs.
  std::string input{};                 // Its CLUSTER_INPUT in an array, cut after 1024 bytes.
  CLUSTER_FIELDS(id, framework, name, state, why, exit, reason, message, healthy, ready, job, stage,
                 index, attempt, role, task_class, priority, resources, agent, hostname,
                 agent_endpoint, launched_at, updated_at, data, totals, address, detail, input)
};

struct TaskTransition {
  TaskState state = TaskState::staging;
  WallTime at{};
  CLUSTER_FIELDS(state, at)
};

// One phase of a task's launch: "wait", "image", "sandbox", "start".
struct LaunchPhase {
  std::string name{};
  WallTime begins{};
  WallTime ends{};
  CLUSTER_FIELDS(name, begins, ends)
};

struct TaskDescription {
  TaskInfo info{};
  // None before the launch and after the end. Its environment needs the permission `exec`.
  std::optional<TaskSpec> spec{};
  std::vector<TaskTransition> history{};
  std::vector<LaunchPhase> launch{};
  CLUSTER_FIELDS(info, spec, history, launch)
};

struct TaskListOptions {
  std::string job{};       // The id or name of a job, or a service. Default: all tasks.
  bool open_only = false;  // Omits tasks that have ended.
  // Lists only this many ended tasks, the latest ones. Default: all that the masters remember.
  std::optional<std::uint32_t> ended_max{};
  // Lists only tasks whose processes may still run on an unreachable agent, even if they count as
  // lost. `ended_max` does not apply.
  bool stranded_only = false;
  // Accepts a list that has only the front of a long queue. Launched tasks are never missing.
  bool allow_missing = false;
  CLUSTER_FIELDS(job, open_only, ended_max, stranded_only, allow_missing)
};

// An agent that is missing from a result, because it is not connected or has not responded.
struct SkippedAgent {
  std::string agent{};
  std::string hostname{};
  std::string problem{};
  CLUSTER_FIELDS(agent, hostname, problem)
};

struct UsageOptions {
  std::string job{};  // The id or name of a job, or a service. Default: all tasks.
  CLUSTER_FIELDS(job)
};

struct AgentUsage {
  std::string agent{};
  std::string hostname{};
  std::vector<TaskUsage> tasks{};
  CLUSTER_FIELDS(agent, hostname, tasks)
};

struct UsageReport {
  std::vector<AgentUsage> agents{};
  std::vector<SkippedAgent> skipped{};
  CLUSTER_FIELDS(agents, skipped)
};

}  // namespace cluster
