// Finds a target for one volume set, and stores the phases of its `admin::MoveMachine` as
// `VolumeSetStep`. Any task may mount these names, so the move commits before the adoption. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "master/controllers/services/evacuation/survey.hpp"

namespace cluster::services {

// One examination of one evacuated agent.
struct EvacuationRound {
  const EvacuationFacts& facts;
  const VolumeUsers& users;
  PlannedSets& planned;
  const AgentId& from;
  ServiceEffects& effects;
  const Logger& logger;
  std::uint64_t revision = 0;  // The revision of the agent's document.
  bool has_relocated = false;  // Sets may share documents, so only one changes in a round.
  Time next = time_never;

  std::vector<VolumeSet>& sets() const { return planned[from].sets; }
  void wake_after(Duration time) { next = std::min(next, facts.at.now + time); }
  void propose(ClusterCommand command) const {
    effects.proposals.push_back({document_of_evacuation(from), std::move(command)});
  }
};

// Carries out the step of a set, which is one of `round.sets()`, or changes it to its next step.
// `surveyed` is null if the survey has no such set. Returns true if the move is complete.
bool advance_set(EvacuationRound&, VolumeSet&, const SurveyedSet* surveyed, LiveSet&);

}  // namespace cluster::services
