// The library cluster::agent_network connects tasks to the task network and to services, and
// enforces `allow_from`.
#pragma once

#include "agentlib/agent_modules.hpp"

namespace cluster::agentlib {

void add_network(AgentModules&);

}  // namespace cluster::agentlib
