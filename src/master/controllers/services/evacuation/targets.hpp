// Chooses the agent to which a volume set moves. Pure.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "master/controllers/services/evacuation/survey.hpp"

namespace cluster::services {

struct SetTarget {
  AgentId agent{};  // Empty: there is none, because of `problem`.
  std::string problem{};
  std::vector<std::string> occupied{};  // See `VolumeSet`.
};

// Returns the best agent that is not `avoided`. If `set`, which is a part of `planned`, has a
// target already, it only checks that one again.
SetTarget find_set_target(const EvacuationFacts&, const VolumeUsers&, const PlannedSets& planned,
                          const AgentId& from, const VolumeSet& set, const std::vector<SetMember>&,
                          const std::set<AgentId>& avoided = {});

// True if the agent has, or is about to have, another volume with a name of the set.
bool is_occupied(const EvacuationFacts&, const PlannedSets&, const VolumeSet&, const AgentId&);

}  // namespace cluster::services
