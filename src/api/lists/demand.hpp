// Says whether the cluster needs more agents, or fewer: what waits for resources, and which agents
// have had nothing to do, and for how long. Programs that start and stop machines ask for this
// (examples/cluster_scaler). Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "api/wire/admin_body.hpp"
#include "api/wire/resource_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "cluster/client/listings.hpp"

namespace cluster::operators {

// When the latest task of each agent ended, as far as the history reaches.
struct LatestEnds {
  std::map<AgentId, WallTime> by_agent{};
  WallTime oldest = WallTime::max();  // The earliest known end; earlier ones may be forgotten.

  void add(const AgentId&, WallTime ended_at);
};

// `waiting` has the listed tasks that are not launched, and gives the reasons. That list may be
// truncated, so the remaining tasks are counted in `jobs`.
Demand demand_of(const wire::AgentRows&, const std::vector<wire::TaskRow>& waiting,
                 const LatestEnds&, WallTime now, const std::vector<const JobRecord*>& jobs = {});

using cluster::to_json;

}  // namespace cluster::operators
