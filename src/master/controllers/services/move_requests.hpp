// Operators' requests about the volumes of services, as pure functions: they return the new list of
// a service's volumes. The engine then carries out the moves in it (volume_moves.cpp).
#pragma once

#include <string>

#include "api/model/service_volumes.hpp"
#include "api/wire/service_messages.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::services {

// True for the actions that `change_volumes` takes.
bool changes_volumes(wire::ServiceAction);
Result<ServiceVolumes> change_volumes(const ClusterState&, const wire::ChangeServiceRequest&);

// Returns the agent that has the instance's volumes; empty if none is known.
AgentId home_agent(const ServiceVolumes&, std::uint32_t instance);

// Returns a move that begins now. An empty `to` lets the engine choose.
VolumeMove new_move(const ClusterState&, const ServiceVolumes&, std::uint32_t instance,
                    std::string to);

// Says why an agent cannot take part in a move; empty if it can.
std::string absence_of(const ClusterState&, const std::string& id);

}  // namespace cluster::services
