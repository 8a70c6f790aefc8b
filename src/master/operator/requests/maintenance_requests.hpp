// Requests that change the maintenance of machines.
#pragma once

#include "api/wire/resource_messages.hpp"
#include "master/operator/requests/call.hpp"

namespace cluster::operators {

// Handles a change of an agent that concerns the maintenance of its whole machine. Returns false,
// and does not respond, for any other change.
bool handle_for_machine(const Call&, const AgentRecord&, const wire::ChangeAgentRequest&);

}  // namespace cluster::operators
