#include "sim/volumes/witnesses.hpp"

namespace cluster::sim {

bool VolumeWitnesses::know_newer(const ClusterState& state, const VolumeHome& home) {
  const SimMaster* leader = cluster_.leader();
  if (leader == nullptr) return false;
  const auto is_newer = [&](const VolumeIdentity& copy) {
    return copy.superseded_by == 0 ? copy.generation > home.generation
                                   : copy.superseded_by > home.generation && copy.id == home.id;
  };
  const auto reported = leader->core->volume_reports().known_copies_of(home.volume);
  for (const SimAgent& agent : cluster_.agents()) {
    const AgentId& id = agent.disk.identity.agent;
    const AgentRecord* record = state.find(id);
    const bool is_gone = record != nullptr && record->state == AgentRecord::State::gone;
    if (is_gone || id.value() == home.agent) continue;
    if (reported.contains(id) && is_newer(reported.at(id)->identity)) return true;
    if (is_about_to_report(*leader, agent, record) &&
        is_newer(disks_.report_of(agent).copies[home.volume].identity))
      return true;
  }
  return false;
}

// An agent that has not registered within the masters' timeout counts as unreachable.
bool VolumeWitnesses::is_about_to_report(const SimMaster& leader, const SimAgent& agent,
                                         const AgentRecord* record) {
  const bool is_registered = record != nullptr && record->state == AgentRecord::State::registered;
  return (is_registered || cluster_.terms() == first_term_) &&
         !leader.core->is_connected(agent.disk.identity.agent) &&
         leader.host->now() < leader.leads_since + leader.core->parts().options.agent_timeout &&
         cluster_.can_reach(leader.process.id, agent);
}

}  // namespace cluster::sim
