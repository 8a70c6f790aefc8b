// Sums up and describes what a role stores on agents.
#pragma once

#include <cstdint>
#include <string>

#include "cluster/client/roles.hpp"

namespace cluster::registry {

std::uint64_t total_bytes(const StoredData&);
// Returns "61 MiB (volumes 60, images 0, sandboxes 1)".
std::string stored_text(const StoredData&);

}  // namespace cluster::registry
