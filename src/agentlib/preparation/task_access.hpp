// Closes the data of tasks to the other users of the machine: the directory of each task, which
// holds its sandbox, its output and its environment, and the directories that hold volumes.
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

// Creates a directory for volumes, or closes the one that exists. The volumes in it keep the modes
// that their tasks expect, and tasks reach them through mounts.
Result<void> close_volumes_directory(const std::string& directory);

// For a machine without mounts, where tasks follow links: lets the owners of the volumes pass
// through the directory, and also the user of `order` unless that is null.
Result<void> admit_volume_users(const std::string& directory, const LaunchOrder* order);

}  // namespace cluster::agentlib
