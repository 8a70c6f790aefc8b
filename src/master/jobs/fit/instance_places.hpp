// Compares the agents on which an instance of a service could run, to move instances to better
// ones. Pure.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "master/jobs/fit/stage_agents.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::jobs {

// The lowest is the best.
using PlaceRank = StageAgents::Suitability;

class InstancePlaces {
 public:
  // `job` is of kind `service`. It and the state must outlive this object, and not change.
  // `features` are those that agents have reported; of others, all are assumed.
  InstancePlaces(const ClusterState&, const JobRecord& job,
                 const std::map<AgentId, Shared<std::vector<AgentFeature>>>& features = {});

  // Returns how well `agent` suits the instance that runs on `from` now, whatever is free there
  // at present. None: the agent cannot run it, or a placement rule forbids it.
  std::optional<PlaceRank> rank_of(const AgentId& agent, const AgentId& from);
  // Counts the instance that runs on `from` as one that runs on `to` from now on.
  void move(const AgentId& from, const AgentId& to);

 private:
  void count(const JobRecord&);

  const ClusterState& state_;
  const JobRecord& job_;
  StageAgents agents_;
};

}  // namespace cluster::jobs
