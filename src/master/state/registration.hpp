// Says which parts of an agent's record survive its registration.
#pragma once

#include "master/state/cluster_state.hpp"

namespace cluster::registry {

// Returns the record that `RegisterAgent` stores for an agent's description of itself.
AgentRecord record_after_registration(const ClusterState&, AgentRecord described);

}  // namespace cluster::registry
