// Mesos' ids as ids of this cluster, and back.
//
// Mesos allows nearly every character in the ids of tasks, executors and frameworks. Ids of this
// cluster consist of A-Z a-z 0-9 . _ - only, so others are encoded: "web:1" becomes "web_x3A1".
// Most ids stay as they are.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace cluster::mesos {

// Returns what is wrong with an id of Mesos, as in "TaskID 'a/b' contains invalid characters";
// empty if it is valid. `kind` is "TaskID" and the like.
std::string problem_of_id(std::string_view kind, std::string_view id);

std::string to_cluster_id(std::string_view mesos_id);
std::string to_mesos_id(std::string_view cluster_id);

// An executor is a task here. Several tasks may be runs of one executor, on different agents or one
// after another, and each has another `run`.
std::string executor_task_id(std::string_view executor_id, std::string_view run);
// All tasks of one executor have ids that begin with this.
std::string executor_task_prefix(std::string_view executor_id);
// Returns Mesos' id of the executor; nothing if the task is not an executor.
std::optional<std::string> executor_id_of(std::string_view task_id);

// Persistent volumes have ids of their own in each role of an agent. Both arguments are Mesos'.
std::string volume_id(std::string_view role, std::string_view persistence_id);
// Returns Mesos' id of the volume.
std::string persistence_id_of(std::string_view volume_id);

// Operations have ids of their own in each framework. `framework` is an id of this cluster, without
// a role.
std::string operation_record_id(std::string_view framework, std::string_view operation_id);
// Returns Mesos' id of the operation.
std::string operation_id_of(std::string_view record_id);

// A framework has one role here. One of Mesos with several roles is therefore a framework for each:
// the first has the framework's id, and the others have ids that are made from it:
// "_x00ID_x00ROLE", or "ID_x00ROLE" in a project. These functions take and return ids of this
// cluster.
std::string role_framework_id(std::string_view framework, std::string_view role);
// All of them begin with this.
std::string role_framework_prefix(std::string_view framework);
// Returns the id without the role.
std::string_view whole_framework_id(std::string_view framework);
// True if a client's id means this framework: as lists show it, or as it has chosen it in a
// project.
bool names_framework(std::string_view mesos_id, std::string_view framework);

}  // namespace cluster::mesos
