// Finds the agents with resources that few of them have, such as GPUs. Pure.
#pragma once

#include <set>

#include "master/state/cluster_state.hpp"

namespace cluster::jobs {

// Returns a set outside of which no agent has all of `need`, valid until the state changes. Null:
// `need` has only ordinary resources.
const std::set<AgentId>* agents_with_special(const ClusterState&, const Resources& need);

}  // namespace cluster::jobs
