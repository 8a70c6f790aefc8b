// Finds the first difference between two states of keys that should be equal.
#pragma once

#include <string>

#include "registry/keys/keys_state.hpp"

namespace cluster::registry {

// Names what differs, and its content in each state on a line of its own; "" if they are equal.
std::string first_difference(const KeysState& here, const KeysState& there);

}  // namespace cluster::registry
