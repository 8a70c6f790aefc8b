// Keeps a cluster within its size limits. The leader checks them before it proposes a command, so a
// state may exceed them, and stays valid.
#pragma once

#include <cstdint>

#include "api/model/service.hpp"
#include "cluster/metrics.hpp"
#include "master/state/totals.hpp"

namespace cluster::registry {

// Fails with `too_large` if a quantity that grows would exceed its limit.
Result<void> check_growth(const ClusterState&, const ClusterSize& growth);

ClusterSize growth_by_job(const JobSpec&);
// Compares with the stored service of this name, if there is one.
ClusterSize growth_by_service(const ClusterState&, const std::string& name,
                              std::uint32_t instances);

Metrics size_metrics(const ClusterState&);

}  // namespace cluster::registry
