// The library cluster::agent_volumes copies, moves and backs up persistent volumes, and attaches
// external ones.
#pragma once

#include "agentlib/agent_modules.hpp"

namespace cluster::agentlib {

void add_volumes(AgentModules&);

}  // namespace cluster::agentlib
