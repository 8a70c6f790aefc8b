// Collects what Mesos' responses say about one task, on a master or on its agent.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/records.hpp"
#include "cluster/resources.hpp"
#include "cluster/task.hpp"
#include "schema/mesos/executor.pb.h"
#include "schema/mesos/tasks.pb.h"

namespace cluster::gateway {

// Everything but `info` refers to rows that outlive it.
struct TaskFacts {
  const TaskKey& key;
  const std::string& name;
  const AgentId& agent;
  const Resources& resources;
  const std::string& role;
  TaskState state;           // With a requested kill.
  const TaskStatus& status;  // The latest.
  const std::vector<TaskDetails::Step>& steps;
  const std::string& address;  // The agent's, where the task is reached; empty: not known.
  // The framework submitted this. Tasks of other frameworks than Mesos' have only labels.
  mesos::TaskInfo info{};
  TaskId process{};     // The executor that runs it. Empty: it has a container of its own.
  bool is_app = false;  // `info` has the app's name.

  TaskKey shown_key() const;
  const std::string& shown_name() const { return is_app ? info.name() : name; }
  std::string container() const;
};

// The label with the id of the executor that Mesos would start for a group of tasks.
inline constexpr const char* executor_label = "mesos.executor";

// A task's spec as Mesos sees it: a task, or the executor of a framework.
struct Submitted {
  mesos::TaskInfo task{};
  std::optional<mesos::executor::Event::Subscribed> executor{};  // Without `agent_info`.
  TaskId process{};                                              // See `TaskFacts`.
};
Submitted read_submitted(const TaskKey&, const Bytes& spec);
// Hides the values of variables and the arguments of commands: see api/model/hidden_values.hpp.
void hide_submitted_values(Submitted&);

void write(const TaskFacts&, mesos::Task&);

}  // namespace cluster::gateway
