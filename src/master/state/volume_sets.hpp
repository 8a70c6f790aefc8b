// Says which agents are evacuated (api/model/volume_set.hpp).
#pragma once

#include "api/model/evacuation.hpp"
#include "api/model/records.hpp"
#include "api/model/volume_set.hpp"

namespace cluster::registry {

// True if the agent's volume sets have to leave it. A machine that a pool drains may be reclaimed
// at any time, so only an operator's evacuation waits for an unreachable agent.
inline bool moves_volume_sets(const AgentRecord* agent) {
  if (agent == nullptr || agent->service == AgentRecord::Service::active) return false;
  const auto label = agent->labels.find(evacuation_label);
  if (label == agent->labels.end() || label->second == evacuated_by_force) return false;
  return agent->state == AgentRecord::State::registered || label->second == evacuated_by_operator;
}

}  // namespace cluster::registry
