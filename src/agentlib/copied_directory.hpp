// Prepares the copy of an agent's directory for use in a copy of its cluster.
//
// The agent keeps its id, by which the masters locate its volumes. It must share nothing else with
// the original, which may still run on this machine: no process, cgroup, address or file.
#pragma once

#include <string>

#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::agentlib {

// Forgets the original's tasks and caches, and keeps volumes and sandboxes. No agent may use the
// directory meanwhile. After an interruption, call it again.
Result<void> detach_copied_directory(const std::string& directory);

// Returns the name of the agent's cgroups and systemd units: its id, with a suffix in a copy.
std::string local_name_of(const std::string& directory, const AgentId&);

}  // namespace cluster::agentlib
