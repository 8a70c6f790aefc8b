// The masters move instances with their volumes; clients start such moves and follow them.
#pragma once

#include <string>

#include "api/wire/service_messages.hpp"
#include "cluster/client/agents.hpp"

namespace cluster::calls {

// Returns a service whose volumes are moving away from the agent, or have to because it drains;
// empty if there is none. The rows must include volumes.
std::string service_that_leaves(const wire::ServiceRows&, const AgentInfo&);

}  // namespace cluster::calls
