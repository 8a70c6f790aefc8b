// Answers `wire::PlanRequest`: what a deployment, a batch or drained agents would change. Pure: it
// reads immutable views, so it can run on any thread.
#pragma once

#include "api/wire/service_messages.hpp"
#include "cluster/result.hpp"
#include "master/live_view.hpp"
#include "master/state/access_control.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::planner {

// The answer has only steps that the caller may view.
Result<wire::PlanAnswer> plan(
    const ClusterView&, const master::LiveView&, const wire::PlanRequest&,
    const registry::CallerRights& rights = registry::CallerRights::everything());

}  // namespace cluster::planner
