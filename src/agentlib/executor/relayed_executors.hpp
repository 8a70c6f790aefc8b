// The agent's side of the relays of executors (relay_files.hpp).
#pragma once

#include <string>

#include "api/model/task_key.hpp"
#include "cluster/task.hpp"

namespace cluster::agentlib {

// The abstract names of the relay's sockets begin with this.
std::string relay_name(const TaskKey& executor);

// Orders a relay from the task's supervisor, if it needs one. Returns 0 or an errno.
int write_relay_file(const std::string& agent_directory, const TaskKey&, const TaskSpec&);

}  // namespace cluster::agentlib
