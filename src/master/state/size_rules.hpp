// Keeps a cluster within its size limits. The leader checks them before it proposes a command, so a
// state may exceed them, and stays valid.
#pragma once

#include <cstdint>
#include <vector>

#include "api/model/service.hpp"
#include "cluster/metrics.hpp"
#include "master/state/share_ledger.hpp"
#include "master/state/totals.hpp"

namespace cluster::registry {

// Fails with `too_large` if a quantity that grows would exceed its limit or its team's share.
Result<void> check_growth(const ClusterState&, const ClusterSize& growth);
// The same, but it also counts the changes that are being committed, and adds this one to them.
Result<ShareHolds> hold_growth(const ClusterState&, const ClusterSize& growth, ShareLedger&);

ClusterSize growth_by_job(const JobSpec&);
// Compares with the stored service of this name, if there is one. `versions` are its new jobs.
ClusterSize growth_by_service(const ClusterState&, const std::string& name, std::uint32_t instances,
                              const std::vector<JobSpec>& versions = {});

Metrics size_metrics(const ClusterState&);

}  // namespace cluster::registry
