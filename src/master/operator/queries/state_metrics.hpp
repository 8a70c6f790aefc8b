// Metrics of the cluster's state, which the leading master lists: agents and jobs by their state,
// waiting tasks, and how much of the agents' resources is used, also by each role. Pure.
#pragma once

#include "cluster/metrics.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::operators {

// The state does not know which of the tasks' resources are reclaimed. The metrics of the master's
// core say so.
Metrics state_metrics(const ClusterState&, const Metrics& of_core = {});

}  // namespace cluster::operators
