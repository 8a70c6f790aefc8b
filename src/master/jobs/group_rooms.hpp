// Says, for one round of the job scheduler, which agents co-location groups rule out for a task.
//
// A group begins on an agent with room for all its members, and waits for one only if a node pool
// has such a machine type. In a cluster with pools, other tasks leave that room free. Pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/model/importance.hpp"
#include "cluster/client/pools.hpp"
#include "master/jobs/group_demand.hpp"
#include "master/jobs/held/ledger.hpp"
#include "master/jobs/rooms.hpp"

namespace cluster::jobs {

// Adds the disk and the ports that a type need not declare.
Resources assumed_resources(const PoolMachineType&);

class GroupRooms {
 public:
  // The references must outlive this object.
  GroupRooms(const ClusterState&, Rooms&, const Ledger&, const Allocator&, GroupSizer&,
             WallTime now);

  // Returns the open rooms that a task without a home should not use.
  std::vector<AgentRoom*> excluded_for(const StageSpec&);
  // False: the task may use them if it finds no other place.
  bool is_binding(const StageSpec&);
  // Returns the agents on which the task's group can begin, if necessary by preemption.
  const std::set<AgentId>& agents_for(const StageSpec&);
  // Returns why the task has to wait for an agent for its group, or an empty text.
  std::string why_waiting(const StageSpec&);

  void on_chosen(const StageSpec&, const AgentId& home);
  void on_launched(const StageSpec&, const AgentId&);

 private:
  enum class Victims { none, best_effort, evictable };

  const GroupDemand* find(const StageSpec&);
  void make_promises();
  bool preempts(const StageSpec&) const;
  bool is_within_quota(const GroupDemand&, const Resources&) const;
  Resources unpromised(const StageSpec&, const AgentId&, Victims) const;
  void promise(const AgentId&, const GroupDemand&);

  const ClusterState& state_;
  Rooms& rooms_;
  const Ledger& ledger_;
  const Allocator& allocator_;
  const GroupSizer& sizer_;
  const WallTime now_;
  const std::set<GroupKey>& begun_;
  GroupDemands groups_;  // This round has needed these groups.
  bool has_promised_ = false;
  bool has_pools_ = false;
  std::optional<std::vector<AgentRecord>> machine_types_;  // They are read when they are needed.
  std::map<std::string, Resources> promised_to_roles_;
  std::map<AgentId, Importance> importance_;  // The highest of the groups that have promises there.
  std::map<AgentId, Resources> promised_;     // Members that have not started need this.
  std::map<std::pair<const GroupDemand*, bool>, std::set<AgentId>> suitable_;  // For `agents_for`.
};

}  // namespace cluster::jobs
