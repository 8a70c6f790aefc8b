// The keys that a backup of the masters needs. Pure.
#pragma once

#include <string>
#include <vector>

#include "master/state/cluster_state.hpp"

namespace cluster::operators {

// Returns the ids of the keys that encrypt something in this state, sorted.
std::vector<std::string> secrets_keys_of(const ClusterState&);

}  // namespace cluster::operators
