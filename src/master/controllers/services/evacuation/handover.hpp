// Decides how the tasks, identities and records of a volume set pass to its target. Pure.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "master/controllers/services/evacuation/survey.hpp"

namespace cluster::services {

// True if the instances on other agents can stand in for those of the set.
bool can_spare_set(const EvacuationFacts&, const VolumeUsers&, const PlannedSets&,
                   const AgentId& from, const VolumeSet&);

// Returns the tasks to kill now. A service stops after those that depend on it.
std::vector<TaskKey> next_to_stop(const ClusterState&, const VolumeUsers&,
                                  const std::vector<const TaskRecord*>&);

// Returns the identities of the target's copies: the same ids and roles, with new generations.
std::map<std::string, VolumeIdentity> next_identities(const EvacuationFacts&, const VolumeUsers&,
                                                      const AgentId& from, const VolumeSet&);

// Finds a move that restored masters have forgotten. Returns the set in the step `switching` if one
// agent has newer copies of all its volumes, and fails if there are newer copies of only some.
Result<std::optional<VolumeSet>> find_forgotten_move(const EvacuationFacts&, const AgentId& from,
                                                     VolumeSet);

// Returns the change of one document that still names the source; none if there is no such
// document.
std::optional<SetDocument> next_relocation(const EvacuationFacts&, const VolumeUsers&,
                                           const AgentId& from, const VolumeSet&);

}  // namespace cluster::services
