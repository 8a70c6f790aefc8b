// Derives the events of a service from two successive states of its record.
#pragma once

#include <vector>

#include "api/model/commands.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::master {

// Returns the events that the command causes if it is applied to this state. Other documents
// than services have none.
std::vector<EventFacts> service_events(const ClusterState&, const SetDocument&, WallTime);

}  // namespace cluster::master
