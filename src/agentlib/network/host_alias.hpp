// Prepares a confined task to bind to its machine's host name (api/model/host_ports.hpp). All
// functions block, and `directory` is the `network_directory`.
#pragma once

#include <string>

#include "agentlib/container/network.hpp"
#include "cluster/result.hpp"
#include "cluster/task.hpp"

namespace cluster::agentlib {

// Returns what the kernel lacks, or nothing, and records that for `supports_host_aliases`.
std::string probe_host_aliases(const std::string& directory);
bool supports_host_aliases(const std::string& directory);

// Adds the names of the machines to the task's hosts, and writes its `host_alias_file`. It does
// nothing for tasks that are not reached at their machine's name.
Result<void> prepare_host_alias(TaskSpec&, const NetworkContext&, const std::string& run);

}  // namespace cluster::agentlib
