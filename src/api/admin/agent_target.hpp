// Names the agent that a request is for.
#pragma once

#include "cluster/types.hpp"

namespace cluster::admin {

struct AgentTarget {
  AgentId id;  // Agents behind NAT may have equal endpoints. Empty: only the endpoint is tried.
  Endpoint endpoint;  // For direct connections.
  friend auto operator<=>(const AgentTarget&, const AgentTarget&) = default;
};

}  // namespace cluster::admin
