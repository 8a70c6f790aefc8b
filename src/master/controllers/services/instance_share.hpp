// Bounds the growth that a service decides by itself.
#pragma once

#include <cstdint>

#include "master/state/share_ledger.hpp"

namespace cluster::services {

// Returns the largest number of instances up to `wanted` that the share of the service's team
// allows. The `present` ones may always stay.
inline std::uint32_t instances_within_share(const ClusterState& state, const AccessObject& service,
                                            std::uint32_t present, std::uint32_t wanted) {
  registry::ShareClaim claim{.limit = registry::SharedLimit::instances,
                             .owner = registry::share_owner(state, service)};
  for (std::uint32_t fitting = present; fitting < wanted;) {
    const std::uint32_t middle = wanted - (wanted - fitting) / 2;
    claim.amount = middle - present;
    if (registry::ShareLedger().take(state, claim)) {
      fitting = middle;
    } else {
      wanted = middle - 1;
    }
  }
  return wanted;
}

}  // namespace cluster::services
