// The demand of projects that are migrating to this cluster. Their tasks cannot start yet, but
// their machines must exist before the volumes are copied. Pure.
#pragma once

#include <vector>

#include "master/controllers/services/plans/simulation.hpp"
#include "master/jobs/evacuations.hpp"

namespace cluster::pools {

// Lets the instances of these projects wait for a place, as they do in the migration's plan.
void start_arriving_projects(const ClusterState& real, planner::Simulation&);

// Returns a stand-in for each volume that has no agent yet, and that no instance brings one for.
std::vector<jobs::SetDemand> demand_of_arriving_volumes(const ClusterState&);

}  // namespace cluster::pools
