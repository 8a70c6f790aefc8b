// Finds out whether a cluster is local: all its agents listen on loopback, and this process may
// write to their directories.
#pragma once

#include <string>
#include <vector>

#include "client/call.hpp"

namespace cluster::calls {

struct LocalAgents {
  std::vector<std::string> directories{};  // The caller may grant paths in these.
  std::vector<std::string> host_paths{};   // All tasks may mount these real paths.
  std::string why_remote{};                // Empty: the cluster is local.
  bool has_agent_here = false;             // At least one seems to run on this machine.
  bool is_own_rootless = false;  // It is local, and its agents run as this user, who is not root.
  admin::AgentTarget example{};  // This one is connected, if the cluster is local.
};

// Fails instead of guessing, because the answer decides where an application's data is. It blocks.
Result<LocalAgents> find_local_agents(const Call&);

}  // namespace cluster::calls
