// Checks whether a project fits into this cluster, and chooses the agents for its volumes, with the
// real schedulers on a copy of the state. Pure.
#pragma once

#include "api/wire/migration_messages.hpp"
#include "cluster/result.hpp"
#include "master/live_view.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::operators {

Result<wire::ProjectReport> plan_arrival(const ClusterView&, const master::LiveView&,
                                         const wire::PlanMigration&, WallTime now);

}  // namespace cluster::operators
