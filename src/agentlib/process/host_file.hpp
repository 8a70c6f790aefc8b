// The host file of a gang's member, as MPI launchers read it: one line with an address for each
// rank. It is made from the variable CLUSTER_PEERS, which the job scheduler sets.
#pragma once

#include <string>

#include "cluster/task.hpp"

namespace cluster::agentlib {

inline constexpr const char* host_file_variable = "CLUSTER_HOSTFILE";
inline constexpr const char* host_file_name = ".cluster-hosts";  // In the sandbox.

bool has_host_file(const TaskSpec&);
// Writes the file if the task needs one. Returns 0 or an error number.
int write_host_file(const TaskSpec&, const std::string& sandbox);

}  // namespace cluster::agentlib
