// Stores which masters were removed, so that an agent also rejects their certificates after it has
// restarted and before it reaches a leader.
#pragma once

#include <string>
#include <vector>

#include "cluster/types.hpp"

namespace cluster::agentlib {

// The result is sorted, and empty if nothing was stored in this agent's directory.
std::vector<NodeId> load_removed_masters(const std::string& directory);
// Writes only if the list has changed. Returns 0 or an errno.
int save_removed_masters(const std::string& directory, const std::vector<NodeId>&);

}  // namespace cluster::agentlib
