// Lets other commands start a node as `cluster create` and `join` do.
#pragma once

#include <string>

namespace cluster::app {

// Starts the master in this enrolled directory as a unit, or runs it. Returns the exit code.
int start_enrolled_master(const std::string& directory);

}  // namespace cluster::app
