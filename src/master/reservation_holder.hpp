// Names who holds resources in the allocator for instances that will return to their volumes
// (master/jobs/held/volume_reservations.hpp).
#pragma once

#include "cluster/types.hpp"

namespace cluster::master {

// Each agent has its own holder, so that the allocator can say what is reserved there. No framework
// can have this id, because of the spaces.
inline FrameworkId reservation_holder(const AgentId& agent) {
  return FrameworkId("stopped instances on " + agent.value());
}

// The same for instances that restart (master/jobs/held/kept_rooms.hpp).
inline FrameworkId restart_holder(const AgentId& agent) {
  return FrameworkId("restarting instances on " + agent.value());
}

}  // namespace cluster::master
