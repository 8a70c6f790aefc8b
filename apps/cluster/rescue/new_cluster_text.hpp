// Explains how to continue with the only master of a cluster that `recover` or `restore` made.
#pragma once

#include <string>

namespace cluster::app {

// Returns lines with the commands that start the master and add more masters.
std::string how_to_start(const std::string& directory);

}  // namespace cluster::app
