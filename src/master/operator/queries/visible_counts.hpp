// Counts what a caller may see of the cluster, for the status of a master. Pure.
#pragma once

#include <cstdint>

#include "master/state/access_control.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::operators {

struct VisibleCounts {
  std::uint32_t agents = 0;      // Registered ones.
  std::uint32_t frameworks = 0;  // Those that were not removed.
  std::uint32_t tasks = 0;       // Those that have not ended.
  std::uint32_t jobs = 0;        // Those that have not ended.
  friend bool operator==(const VisibleCounts&, const VisibleCounts&) = default;
};

// Masters ask each other for their status all the time, so this looks at no single task if the
// caller sees everything.
VisibleCounts count_visible(const ClusterState&, const registry::CallerRights&);

}  // namespace cluster::operators
