// The target of a migration as it would be if its pools added machines for the project. Pure.
#pragma once

#include <string>
#include <vector>

#include "api/rules/workloads.hpp"
#include "master/live_view.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::operators {

struct GrownCluster {
  ClusterState state;
  master::LiveView live;
  std::vector<std::string> problems{};  // These keep pools from adding machines at present.
};

// Each type may fill its pool, so the result is an upper bound. The pools choose what they buy.
GrownCluster with_pool_machines(const ClusterView&, const master::LiveView&,
                                const std::vector<Workload>&, std::size_t volumes);

}  // namespace cluster::operators
