// Reads Mesos' description of a task as a task of this cluster.
//
// The description itself travels along as `TaskSpec::data`, for the tools and executors that know
// Mesos. docs/reference/mesos.md lists the fields that have no effect.
#pragma once

#include <string>

#include "api/model/agent_resources.hpp"
#include "cluster/result.hpp"
#include "cluster/task.hpp"
#include "schema/mesos/cluster.pb.h"
#include "schema/mesos/tasks.pb.h"

namespace cluster::gateway {

struct TaskOrigin {
  const mesos::FrameworkInfo& framework;
  std::string role{};         // The offer's.
  bool can_set_user = false;  // The agent can run tasks as any user.
  AgentId agent{};
  std::string http{};         // Where the agent serves HTTP: "10.0.0.7:5051"; empty: unknown.
  std::string executor{};     // The id of the executor of its group; empty: it is in no group.
  bool ignores_user = false;  // The framework's user is no user of the machine for its tasks.
};

// For a task with a command of its own. The error is for the framework.
Result<TaskSpec> to_task_spec(const mesos::TaskInfo&, const TaskOrigin&);

// Sets command, environment, user, downloads and container. `spec` must have its resources.
Result<void> read_command(const mesos::CommandInfo&, const mesos::ContainerInfo*, const TaskOrigin&,
                          TaskSpec& spec);

// Sets image, network, volumes and Linux settings.
Result<void> read_container(const mesos::ContainerInfo&, TaskSpec& spec);
// Mounts the persistent volumes among the task's resources. Its image must be set.
// `resources` is what `read_resources` has made of `given`.
void mount_volumes(const AgentResources& resources,
                   const google::protobuf::RepeatedPtrField<mesos::Resource>& given,
                   TaskSpec& spec);

Duration to_duration(const mesos::DurationInfo&);

}  // namespace cluster::gateway
