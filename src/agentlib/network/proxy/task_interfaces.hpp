// Recognizes the packets of tasks on CNI networks, whose interfaces have no fixed names.
#pragma once

#include <set>
#include <string>

namespace cluster::proxy {

// Returns nft expressions that match them: the bridges of the machine's CNI configuration, and the
// addresses of the agent's tasks for other plugins. Reads files.
std::set<std::string> cni_task_matches(const std::string& agent_directory);

}  // namespace cluster::proxy
