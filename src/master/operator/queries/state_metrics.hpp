// Metrics of the cluster's state, which the leading master lists: agents and jobs by their state,
// waiting tasks, and how much of the agents' resources is used, also by each role. Pure.
#pragma once

#include "cluster/metrics.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::operators {

Metrics state_metrics(const ClusterState&);

}  // namespace cluster::operators
