// Names the agent that a request is for.
#pragma once

#include "cluster/types.hpp"

namespace cluster::admin {

struct AgentTarget {
  AgentId id;         // Agents behind NAT may have equal endpoints.
  Endpoint endpoint;  // For direct connections.
};

}  // namespace cluster::admin
