// Keeps an allocator from giving away what is reserved on agents, for the leading master and for
// plans. What no task uses is held on the account of the role for which it is reserved, so that it
// counts towards the role's quota and share.
#pragma once

#include <map>
#include <set>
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

// Returns the tasks on the agent that have not ended.
std::vector<const TaskRecord*> open_tasks_on(const ClusterState&, const AgentId&);

class ReservedUse {
 public:
  explicit ReservedUse(Allocator& allocator) : allocator_(allocator) {}

  // Must be called after the agent was added to the allocator, and whenever its reservations or
  // their use may have changed. Returns true if the allocator keeps more or less than before.
  bool update(const ClusterState&, const AgentRecord&,
              const std::vector<TaskDetails>& launching = {});
  // The allocator has removed the agent, or replaced it.
  void forget(const AgentId& agent);
  void set_active(const AgentId&, bool is_active);
  bool is_active(const AgentId& agent) const { return active_.contains(agent); }

  // Returns the free reservations that jobs may use now (api/model/job_reserves.hpp). The allocator
  // reports a changed room whenever they change.
  std::vector<Reservation> open_on(const AgentId&) const;
  // Moves a part of them to the account of a job's task, so that it counts once. The next `update`
  // must know the task's launch.
  void take(const AgentId&, const std::vector<Reservation>&, const Account&);
  // Keeps the part again, after the resources of a task that was not launched have been recovered.
  void give_back(const AgentId&, const std::vector<Reservation>&);

  bool has(const AgentId& agent) const { return kept_.contains(agent); }
  using Kept = std::map<std::string, Resources>;  // By role.
  const std::map<AgentId, Kept>& all() const { return kept_; }

 private:
  Allocator& allocator_;
  std::map<AgentId, Kept> kept_;
  std::map<AgentId, AgentResources> open_;  // Has only reservations.
  std::set<AgentId> active_;
};

}  // namespace cluster::master
