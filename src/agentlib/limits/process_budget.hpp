// Keeps tasks from using up the machine's processes and threads.
#pragma once

#include <cstdint>
#include <string>

#include "agentlib/limits/cgroup.hpp"

namespace cluster::agentlib {

// Limits the group around the agent's `root`, which has all tasks, and returns the limit of this
// task; 0: none. That group vanishes with its last task, so each task needs this call.
std::uint64_t share_processes(const std::string& root, const TaskLimits&,
                              const std::string& kernel_settings = "/proc/sys/kernel");

}  // namespace cluster::agentlib
