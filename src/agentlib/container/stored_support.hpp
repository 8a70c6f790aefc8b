// Remembers what the machine supports. The probes write files, so on a full disk they all fail, and
// the agent would refuse containers until its next start.
#pragma once

#include <string>

#include "agentlib/container/host_features.hpp"

namespace cluster::agentlib {

// Stores and returns `probed`. If the disk is full, it returns the stored result instead, if any.
HostSupport reconcile_host_support(const std::string& agent_directory, HostSupport probed);

}  // namespace cluster::agentlib
