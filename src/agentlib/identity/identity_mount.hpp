// Shows a task the directory of its identity. It is outside the sandbox, whose files others may
// read, and the task cannot place links in it.
#pragma once

#include <string>
#include <vector>

#include "agentlib/process/run_files.hpp"
#include "cluster/result.hpp"
#include "cluster/task.hpp"

namespace cluster::agentlib {

inline constexpr const char* identity_mount_target = "/run/cluster-identity";
inline constexpr const char* identity_docker_socket = "docker.sock";
// This symbolic link is mounted instead of the socket, which each start of the agent replaces.
inline constexpr const char* identity_docker_link = ".docker-link";

inline std::string identities_directory(const std::string& agent_directory) {
  return agent_directory + "/identities";
}

// Sets the variable of a task that has an identity. Fails if the task has no token.
Result<void> add_identity_variable(const std::string& agent_directory, const TaskSpec&,
                                   LaunchOrder&);

// Mounts the directory for a program that cannot reach it by its path, and adjusts the variable.
Result<void> add_identity_mount(const std::string& agent_directory, const TaskSpec&, LaunchOrder&,
                                std::vector<MountPlan>&);

}  // namespace cluster::agentlib
