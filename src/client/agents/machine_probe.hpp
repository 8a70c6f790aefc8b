// Looks for signs that the machine of a silent agent still runs, so that its tasks may still write.
#pragma once

#include "api/wire/resource_messages.hpp"
#include "cluster/result.hpp"

namespace cluster::calls {

// Fails if the machine's kernel or one of its tasks answers, unless the agent is fenced or gone.
// It blocks for a few seconds for each port that drops connections.
Result<void> check_machine_is_off(const wire::AgentRows&, const std::string& agent);

}  // namespace cluster::calls
