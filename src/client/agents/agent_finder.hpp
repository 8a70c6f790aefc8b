// Finds an agent by what a user typed.
#pragma once

#include <string>

#include "api/wire/resource_messages.hpp"
#include "cluster/result.hpp"

namespace cluster::calls {

// `name` is its id, or its address or host name if that is unique. Gone agents match an address or
// a host name only if no other agent does. The error names a similar id.
Result<wire::AgentRow> find_agent(const wire::AgentRows&, const std::string& name);

}  // namespace cluster::calls
