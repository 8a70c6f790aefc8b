// Says whether the cluster needs more agents, or fewer: what waits for resources, and which agents
// have had nothing to do, and for how long. Programs that start and stop machines ask for this
// (examples/cluster_scaler). Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "operator/lists/listing.hpp"
#include "operator/queries/queries.hpp"
#include "wire/admin_body.hpp"
#include "wire/resource_messages.hpp"

namespace cluster::operators {

// Equal tasks of jobs that no agent has room for at present.
struct WaitingTasks {
  std::uint32_t count = 0;
  Resources resources{};  // Each task needs these.
  std::string why{};
  friend bool operator==(const WaitingTasks&, const WaitingTasks&) = default;
};

struct AgentUse {
  AgentId id{};
  std::string hostname{};
  AgentRecord::Service service = AgentRecord::Service::active;
  std::uint32_t tasks = 0;
  Duration idle{};  // Without tasks for at least this time; 0: it has some.
  Resources total{};
  friend bool operator==(const AgentUse&, const AgentUse&) = default;
};

struct Demand {
  std::vector<WaitingTasks> waiting{};
  std::vector<AgentUse> agents{};  // Only connected ones.
  friend bool operator==(const Demand&, const Demand&) = default;
};

// When the latest task of each agent ended, as far as the history reaches.
struct LatestEnds {
  std::map<AgentId, WallTime> by_agent{};
  WallTime oldest = WallTime::max();  // The earliest known end; earlier ones may be forgotten.

  void add(const AgentId&, WallTime ended_at);
};

// `waiting`: tasks of jobs that are not launched.
Demand demand_of(const wire::AgentRows&, const std::vector<wire::TaskRow>& waiting,
                 const LatestEnds&, WallTime now);
// Considers only tasks that the caller may view. The view must have the waiting tasks.
Demand demand_of(const View&, const registry::CallerRights&, WallTime now);

Listing waiting_list(const Demand&);
Listing agent_list(const Demand&);
std::string to_json(const Demand&);  // {"waiting": [...], "agents": [...]}

}  // namespace cluster::operators
