// Keeps the tasks of a co-location group on one agent (model/colocation.hpp). The agent is
// committed before the first task is launched, and is replaced only when it was declared gone.
#pragma once

#include <optional>
#include <string>

#include "cluster/task_settings.hpp"
#include "registry/state/cluster_state.hpp"

namespace cluster::jobs {

struct GroupHome {
  AgentId agent{};  // Empty: the task cannot run, because of `problem`.
  std::string problem{};
};

// Returns none if a task with these settings may run on any agent.
std::optional<GroupHome> find_group_home(const ClusterState&, const TaskSettings&);

// Returns the command that must be applied before such a task is launched on `agent`, if any.
std::optional<SetDocument> record_group_home(const ClusterState&, const TaskSettings&,
                                             const AgentId& agent);

// Returns the document without a volume that was deleted on `agent`, so that a new one of that name
// may be anywhere. The agent's last volume takes its idle groups along. None: nothing changes.
std::optional<SetDocument> forget_group_volume(const ClusterState&, const std::string& volume,
                                               const std::string& agent);

}  // namespace cluster::jobs
