// Closes the directory of a task, which holds its sandbox, its output and its environment, to the
// other users of the machine.
#pragma once

#include <string>
#include <vector>

#include "agentlib/process/run_files.hpp"
#include "cluster/result.hpp"

namespace cluster::agentlib {

// Lets only the agent's user enter the directory.
Result<void> close_task_directory(const std::string& directory);

// Also lets the users of these programs pass through it. They never own it, because the supervisor
// trusts the files beside the sandbox. Programs with an image reach the sandbox through a mount.
Result<void> admit_task_users(const std::string& directory, const std::vector<LaunchOrder*>&);

}  // namespace cluster::agentlib
