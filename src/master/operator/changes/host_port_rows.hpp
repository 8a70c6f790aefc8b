// Describes the tasks that are reached at ports of their machines (api/model/host_ports.hpp). Pure.
#pragma once

#include <vector>

#include "api/wire/network_rows.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::operators {

bool has_host_ports(const StageSpec&, const AgentRecord&);

// Returns the agent's addressed tasks of frameworks and of such stages, in the order of addresses.
std::vector<wire::NetworkTask> tasks_with_host_ports(const ClusterState&, const AgentRecord&);

}  // namespace cluster::operators
