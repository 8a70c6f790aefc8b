// The variable with which tasks that share files get the same id map on a rootless agent
// (docs/concepts/agent.md, "Users without root").
#pragma once

namespace cluster {

// Its value has the form of the setting `user`, and names who is the agent's user on the machine.
inline constexpr const char* file_owner_variable = "CLUSTER_FILE_OWNER";

}  // namespace cluster
