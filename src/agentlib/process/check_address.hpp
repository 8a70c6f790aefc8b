// Network checks connect to the address that a task's clients use. The job scheduler asks for that
// with a label, and the agent passes it to the checks in a file. All other checks use loopback.
//
// The supervisor uses this too, so it depends only on the standard library.
#pragma once

namespace cluster::agentlib {

// In the task's run directory; see base/files/record_fields.hpp. Without fields, checks use the
// address of the task's own network. Otherwise those of each "port" use the "machine".
inline constexpr const char* check_address_file = "check_address";

}  // namespace cluster::agentlib
