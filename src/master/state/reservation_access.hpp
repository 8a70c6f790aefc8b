// Decides who sees the reservations of agents, and how the audit log names their changes. Pure.
#pragma once

#include <string>
#include <string_view>

#include "api/model/records.hpp"
#include "master/state/access_control.hpp"

namespace cluster::registry {

bool sees_reservations_of(std::string_view role, const CallerRights&);

// Returns the agent without the reservations and reserved volumes of roles that the caller may not
// see.
AgentRecord without_hidden_reservations(AgentRecord, const CallerRights&);

std::string audit_text_of(const OperationRecord&);

}  // namespace cluster::registry
