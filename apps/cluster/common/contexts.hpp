// Chooses the cluster of a command that names none.
#pragma once

#include <string>

#include "cluster/contexts.hpp"

namespace cluster::app {

// Returns the context of a command without options: the environment precedes the current one.
std::string default_context();

// Returns where `create` and `join` keep this machine's node by default.
std::string default_node_directory();

}  // namespace cluster::app
