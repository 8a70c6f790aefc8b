// The library cluster::agent_images pulls and caches container images, and stores built images.
#pragma once

#include "agentlib/agent_modules.hpp"

namespace cluster::agentlib {

void add_images(AgentModules&);

}  // namespace cluster::agentlib
