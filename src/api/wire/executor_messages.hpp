// The messages between an executor and its agent, on the executor's socket. The executor dials.
//
//   executor                              agent
//   SubscribeExecutor  ----------------->
//                      <-----------------  ExecutorSubscribed, or ExecutorRefused
//                      <-----------------  LaunchInExecutor, also for tasks that waited for it
//   ExecutorUpdate     ----------------->  stores the status
//                      <-----------------  ExecutorUpdateStored
//                      <-----------------  KillInExecutor
//   ExecutorData       <---------------->  between the framework and its executor
//                      <-----------------  ShutDownExecutor
//
// The socket is the file `executor_socket` in the executor's sandbox. After a lost connection or a
// restart of the agent, the executor subscribes again.
#pragma once

#include <string>
#include <variant>
#include <vector>

#include "cluster/result.hpp"
#include "cluster/task.hpp"
#include "cluster/types.hpp"

namespace cluster::wire {

inline constexpr const char* executor_socket = ".executor";

// A new status of one of the executor's tasks.
struct ExecutorUpdate {
  // Chosen by the executor, 1 to 64 bytes: differs for each update of a task, and stays the same
  // when the update is sent again.
  std::string id;
  // The agent sets `sequence`, `agent` and `at`.
  TaskStatus status;
  friend bool operator==(const ExecutorUpdate&, const ExecutorUpdate&) = default;
};

struct SubscribeExecutor {
  FrameworkId framework;
  TaskId executor;  // The task that is the executor.
  // Tasks that the executor was given and that have not ended. The agent sends it those that are
  // missing. It may leave out tasks with an update that was stored.
  std::vector<TaskId> tasks{};
  // Updates without an ExecutorUpdateStored, the oldest first.
  std::vector<ExecutorUpdate> updates{};
  friend bool operator==(const SubscribeExecutor&, const SubscribeExecutor&) = default;
};

struct ExecutorSubscribed {
  AgentId agent;
  std::string hostname;  // The agent's.
  Bytes spec;            // The encoded TaskSpec of the executor itself.
  friend bool operator==(const ExecutorSubscribed&, const ExecutorSubscribed&) = default;
};

// Ends the session. The executor must end after `closed`, because the agent does not know it any
// more, and after `fenced`: another process has subscribed in its place.
struct ExecutorRefused {
  Error error;
  friend bool operator==(const ExecutorRefused&, const ExecutorRefused&) = default;
};

struct LaunchInExecutor {
  TaskId task;
  Bytes spec;  // An encoded TaskSpec.
  friend bool operator==(const LaunchInExecutor&, const LaunchInExecutor&) = default;
};

// The executor ends the task and reports its end. It should stop it by force after `grace`.
struct KillInExecutor {
  TaskId task;
  Duration grace{};
  friend bool operator==(const KillInExecutor&, const KillInExecutor&) = default;
};

// The update and all earlier ones of the task are stored, and need not be sent again.
struct ExecutorUpdateStored {
  TaskId task;
  std::string id;
  friend bool operator==(const ExecutorUpdateStored&, const ExecutorUpdateStored&) = default;
};

// Carries bytes from the framework to the executor or back. It is delivered at most once.
struct ExecutorData {
  Bytes data;
  friend bool operator==(const ExecutorData&, const ExecutorData&) = default;
};

// The executor ends its tasks, reports their ends, and exits. It is killed after `grace`.
struct ShutDownExecutor {
  Duration grace{};
  friend bool operator==(const ShutDownExecutor&, const ShutDownExecutor&) = default;
};

using ExecutorSocketMessage = std::variant<SubscribeExecutor, ExecutorSubscribed, ExecutorRefused,
                                           LaunchInExecutor, KillInExecutor, ExecutorUpdate,
                                           ExecutorUpdateStored, ExecutorData, ShutDownExecutor>;

Bytes encode(const ExecutorSocketMessage&);
Result<ExecutorSocketMessage> decode_executor_message(ByteView);

}  // namespace cluster::wire
