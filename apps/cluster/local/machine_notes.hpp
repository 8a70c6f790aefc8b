// Says what the agents of a local cluster lack for ordinary applications, and how to get it.
#pragma once

#include <string>
#include <vector>

#include "cluster/client/agents.hpp"

namespace cluster::app {

// Returns no lines if nothing is missing. `directory` is that of the cluster.
std::vector<std::string> machine_notes(const std::vector<AgentInfo>&, const std::string& directory);

}  // namespace cluster::app
