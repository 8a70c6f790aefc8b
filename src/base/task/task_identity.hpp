// Defines the limits of a workload identity, and the files in which a task finds it. Pure.
#pragma once

#include <array>
#include <chrono>
#include <string>
#include <string_view>

#include "cluster/task_settings.hpp"

namespace cluster {

// A task never has other rights, because they reach beyond its project.
inline constexpr std::array<std::string_view, 6> task_rights{"view", "output", "run",
                                                             "kill", "exec",   "secrets"};
inline constexpr Duration usual_identity_lifetime = std::chrono::minutes(15);

// This variable names a directory with the following files (docs/PROTOCOL.md).
inline constexpr const char* identity_variable = "CLUSTER_IDENTITY";
inline constexpr const char* identity_token_file = "token";
inline constexpr const char* identity_ca_file = "ca.pem";
inline constexpr const char* identity_masters_file =
    "masters";  // It is empty if the socket replaces them.
inline constexpr const char* identity_socket_file = "socket";

// Returns what is wrong with the settings of the identity, or "".
std::string problem_of_task_identity(const TaskSettings&);

}  // namespace cluster
