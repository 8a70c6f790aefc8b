// Converts the leader's rows about agents, frameworks and roles to the records of `Client`.
#pragma once

#include "api/wire/resource_messages.hpp"
#include "cluster/client/agents.hpp"
#include "cluster/client/roles.hpp"

namespace cluster::operators {

AgentInfo info_of(wire::AgentRow);
FrameworkInfo info_of(wire::FrameworkRow);
RoleInfo info_of(wire::RoleRow);
AgentReservation info_of(BookingRecord);

}  // namespace cluster::operators
