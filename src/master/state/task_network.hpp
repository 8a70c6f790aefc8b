// The state's rules for the task network: subnets of agents never overlap, and open tasks never
// share an address. Since format 10.
#pragma once

#include <string>
#include <vector>

#include "api/model/agent_network.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::registry {

// Returns the agent's open tasks that have an address.
std::vector<const TaskRecord*> addressed_tasks(const ClusterState&, const AgentId&);

// Returns what the record of an agent gets if it registers with `wanted`. It keeps its subnet while
// tasks use it, and gets none if its range is exhausted.
AgentNetwork granted_network(const ClusterState&, const AgentId&, AgentNetwork wanted);

// Returns why a task cannot be launched with its address; empty if it can, or has none.
std::string problem_of_address(const ClusterState&, const TaskRecord&, const AgentRecord&);

// Returns the host name that the agent's offers have.
const std::string& offered_hostname(const AgentRecord&);
// False if the agent offers some of the random ports (api/model/host_ports.hpp) as resources.
bool has_random_ports(const AgentRecord&);

}  // namespace cluster::registry
