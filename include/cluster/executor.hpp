// An executor: a program that runs several tasks of one framework on one machine, in any way that
// it likes, and reports what becomes of them.
//
// The framework launches the program as a task with `is_executor`, and then tasks with
// `executor = "ID"` (cluster/task_settings.hpp). These have no process of their own: the agent
// gives them to the executor.
//
//   auto executor = TaskExecutor::start(runtime, {
//       .on_launch = [](TaskExecutor& self, const TaskSpec& task) {
//         self.update({.task = task.id, .state = TaskState::running});
//         ...
//       },
//       .on_kill = [](TaskExecutor& self, const TaskId& task, Duration grace) { ... }});
//   executor.value()->ended().get();
//
// The executor connects to its agent again after each interruption, also when a new agent has taken
// over. Its tasks go on meanwhile, and their updates are kept. If the executor's process ends, its
// tasks count as failed.
//
// Threads: every method may be called from any thread and returns at once. Handlers run where the
// runtime delivers, one at a time, never inside a call. The first may run before `start` has
// returned, and none runs after the destructor has returned.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "cluster/op.hpp"
#include "cluster/result.hpp"
#include "cluster/runtime.hpp"
#include "cluster/task.hpp"
#include "cluster/types.hpp"

namespace cluster {

class TaskExecutor;

// Empty handlers are skipped.
struct TaskExecutorHandlers {
  // Begin this task, and report `running`, and later its end, with `update`.
  std::function<void(TaskExecutor&, const TaskSpec& task)> on_launch{};
  // End this task, by force after `grace`, and report its end. Also called for each task when the
  // executor is to end.
  std::function<void(TaskExecutor&, const TaskId& task, Duration grace)> on_kill{};
  std::function<void(TaskExecutor&, const Bytes& message)> on_message{};  // From the framework.
  // The executor is to end: the agent kills it after `grace`. Called before `on_kill`.
  std::function<void(TaskExecutor&, Duration grace)> on_shutdown{};
};

// Empty options come from the environment that the agent gives to the program.
struct TaskExecutorOptions {
  std::string sandbox{};    // CLUSTER_SANDBOX
  FrameworkId framework{};  // CLUSTER_FRAMEWORK
  TaskId executor{};        // CLUSTER_TASK
  // The executor is to end when it has not reached an agent for this time.
  Duration agent_timeout = std::chrono::minutes(15);
};

class TaskExecutor {
 public:
  // Fails with `invalid_argument` if this program was not started as an executor. It does not wait
  // for the agent.
  static Result<std::unique_ptr<TaskExecutor>> start(Runtime&, TaskExecutorHandlers,
                                                     TaskExecutorOptions = {});

  TaskExecutor(const TaskExecutor&) = delete;
  TaskExecutor& operator=(const TaskExecutor&) = delete;
  ~TaskExecutor();

  // Reports a task's new status: `task`, `state`, `exit`, `reason`, `message`, `healthy`, `ready`
  // and `data` (up to 960 KiB) reach the framework. Fails with `invalid_argument`. A status that
  // follows the task's end is ignored.
  Result<void> update(TaskStatus);
  // Sends bytes to the framework, which gets them at most once.
  void send(Bytes message);

  // Completes when the agent has stored all earlier updates: only then may the program exit by
  // itself.
  Op<void> flush();
  // Completes when the program is to exit: it was told to end, all its tasks have ended, and the
  // agent has stored that. Fails with `unreachable` or `closed` if there is no agent any more.
  Op<void> ended();

 private:
  struct Impl;
  explicit TaskExecutor(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace cluster
