// The library cluster::agentlib is the agent with all modules.
#pragma once

#include "agentlib/agent_modules.hpp"

namespace cluster::agentlib {

AgentModules all_agent_modules();

}  // namespace cluster::agentlib
