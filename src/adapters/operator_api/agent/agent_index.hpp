// The tasks of an agent as Mesos sees them: each task belongs to an executor, and each executor to
// a framework. A task with a process of its own is its own executor. Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "agentlib/model.hpp"
#include "cluster/task.hpp"
#include "schema/mesos/cluster.pb.h"
#include "schema/mesos/tasks.pb.h"

namespace cluster::gateway {

struct AgentTask {
  TaskKey key;
  std::string name{};
  Resources resources{};
  TaskStatus status{};
  bool kill_requested = false;
  mesos::TaskInfo info{};
  TaskId process{};  // See `TaskFacts`.
  bool is_app = false;
  std::string role = "*";
};

struct AgentExecutor {
  TaskKey key;  // The task with the process and the sandbox.
  mesos::ExecutorInfo info{};
  Resources resources{};
  std::vector<AgentTask> tasks{};      // Have not ended.
  std::vector<AgentTask> completed{};  // Have ended.
};

struct AgentFramework {
  mesos::FrameworkInfo info{};
  std::vector<AgentExecutor> executors{};
  std::vector<AgentExecutor> completed{};  // Only their sandboxes are left.
};

// `sandboxes` are the tasks whose files the agent still has.
std::map<FrameworkId, AgentFramework> index_tasks(const std::vector<agentlib::TaskRow>& rows,
                                                  const std::vector<TaskKey>& sandboxes);

// The container of a task, or of an executor with all its tasks: an id without the characters that
// Mesos forbids there.
std::string container_id(const TaskKey& executor);
// Returns the task whose container this is.
TaskKey task_of_container(const std::string& container_id);

}  // namespace cluster::gateway
