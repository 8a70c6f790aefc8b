// The names by which others reach this machine.
#pragma once

#include <optional>
#include <string>

namespace cluster::app {

// Returns the machine's name, or "localhost" if nobody could resolve that.
std::string own_host_name();

// Returns an address of the interface with the default route, else of any other, else 127.0.0.1.
std::string own_address();

// False if the name is surely unknown. An empty one stands for the machine's. Takes a second at
// most, because a name server may not answer; then it returns nothing.
std::optional<bool> resolves(const std::string& name);

}  // namespace cluster::app
