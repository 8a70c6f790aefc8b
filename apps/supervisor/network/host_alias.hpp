// Lets a task bind to an address of its machine, while its connections to that address still leave
// its network (docs/adr/0088-host-ports-of-confined-tasks.md).
#pragma once

#include <string>

#include "agentlib/container/plan.hpp"

// Does nothing unless the run directory has a `host_alias_file`. `own` is the task's address in the
// namespace `network`. Returns what went wrong, or nothing.
std::string add_host_alias(const cluster::agentlib::ContainerPlan&, int network,
                           const std::string& own, const std::string& run_directory);
