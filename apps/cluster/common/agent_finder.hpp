// Finds an agent by what a user typed.
#pragma once

#include <string>

#include "client.hpp"
#include "model/records.hpp"

namespace cluster::app {

// `name` is its id, its address, or its host name if that is unique. The error names a similar id.
Result<AgentRecord> find_agent(CliClient&, const std::string& name);

}  // namespace cluster::app
