// Tells an agent's directory from its copies, which have the same agent id.
#pragma once

#include <string>

#include "cluster/fields.hpp"
#include "cluster/types.hpp"

namespace cluster {

struct AgentHolder {
  // The agent reports these two; both are empty if it cannot. Processes for which both are equal
  // need the same file lock, so only one of them runs at a time.
  std::string boot{};       // Changes when the machine restarts.
  std::string directory{};  // Changes when the files are copied.
  // The leader adds these two.
  std::string origin{};  // The host from which the agent has connected.
  ClusterUid log{};  // The id of the masters' log if it was restored from a backup; otherwise 0.

  CLUSTER_FIELDS(boot, directory, origin, log)
  friend bool operator==(const AgentHolder&, const AgentHolder&) = default;
};

}  // namespace cluster
