// Chooses which instances of a service to give up, so that the others stay spread as its placement
// rules ask. Pure.
#pragma once

#include <cstdint>

#include "master/service_rules/instances.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::services {

// Says how many instances to give up.
struct Choice {
  std::uint32_t count = 0;
  std::uint32_t ready_max = 0;  // The limit for instances that are not `down`.
  std::uint32_t surplus = 0;    // How many may go that do not have to leave.
  bool keeps_doubtful = true;   // False: `ready_max` limits only those that are known to be ready.
};

// Returns the command that gives up instances; it may choose fewer. Those that are not ready come
// first, then those that must leave, then those that others can best do without:
//   1. in the racks, zones or the like with the most instances, if a rule spreads them over these
//   2. on agents that fulfil the fewest preferences
//   3. on the agents with the most instances
//   4. the latest
SetInstances stop(const ClusterState&, const Instances&, const Choice&, WallTime at);

}  // namespace cluster::services
