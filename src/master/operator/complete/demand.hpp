// Computes the demand for agents from the leader's view. Pure.
#pragma once

#include "api/lists/demand.hpp"
#include "master/operator/queries/queries.hpp"

namespace cluster::operators {

// Considers only tasks that the caller may view. The view must have the waiting tasks.
Demand demand_of(const View&, const registry::CallerRights&, WallTime now);

}  // namespace cluster::operators
