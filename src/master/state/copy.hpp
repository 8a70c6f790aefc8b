// Copies the cluster's state, to find out what commands would do.
#pragma once

#include "master/state/cluster_state.hpp"

namespace cluster::registry {

// Returns a state with the view's rows, to which commands can be applied. It lacks the history and
// the audit trail. For any thread.
ClusterState copy_of(const ClusterView&);

}  // namespace cluster::registry
