// This file in a run directory makes the supervisor give the task an address of its machine.
//
// It has fields as in base/files/record_fields.hpp: `address`, the paths `ip` and `nft`, each
// `random_port` in ascending order, and the `range` of the task network.
#pragma once

namespace cluster::agentlib {

inline constexpr const char* host_alias_file = "host_alias";

}  // namespace cluster::agentlib
