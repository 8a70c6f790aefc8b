// Keeps an allocator from giving away what is reserved on agents, for the leading master and for
// plans. What no task uses is held on the account of the role for which it is reserved, so that it
// counts towards the role's quota and share.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "api/model/agent_resources.hpp"
#include "cluster/allocator.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::master {

// Returns what is reserved on the agent and used by no task of the state, nor by one that is
// `launching`.
AgentResources unused_reserves(const ClusterState&, const AgentRecord&,
                               const std::vector<TaskDetails>& launching = {});

class ReservedUse {
 public:
  explicit ReservedUse(Allocator& allocator) : allocator_(allocator) {}

  // Must be called after the agent was added to the allocator, and whenever its reservations or
  // their use may have changed. Returns true if the allocator keeps more or less than before.
  bool update(const AgentRecord&, const AgentResources& unused);
  // The allocator has removed the agent, or replaced it.
  void forget(const AgentId& agent) { kept_.erase(agent); }

  bool has(const AgentId& agent) const { return kept_.contains(agent); }
  using Kept = std::map<std::string, Resources>;  // By role.
  const std::map<AgentId, Kept>& all() const { return kept_; }

 private:
  Allocator& allocator_;
  std::map<AgentId, Kept> kept_;
};

}  // namespace cluster::master
