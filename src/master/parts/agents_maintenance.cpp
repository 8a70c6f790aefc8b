// Agents: their maintenance windows, and machines that are down.
#include <string>
#include <utility>

#include "master/machine_maintenance.hpp"
#include "master/parts/activity.hpp"
#include "master/parts/agents.hpp"
#include "master/parts/offers.hpp"

namespace cluster::master {

void Agents::on_schedule_changed(Timestamp at, Effects& effects) {
  for (const auto& [id, link] : agents_) {
    const AgentRecord* record = parts_.state.find(id);
    if (record == nullptr || is_machine_down(parts_.state, *record) == link.is_down) continue;
    parts_.offers.rescind_of(at, id, effects);
    set_offered(at, id);
    parts_.activity.on_agent(id);
  }
}

// Drains an agent when its maintenance window begins, and returns it to service at the end. It must
// be completely drained first, because its tasks are still being killed until then.
void Agents::check_maintenance(Timestamp at, Effects& effects) {
  using Service = AgentRecord::Service;
  const auto propose = [&](std::string what, ClusterCommand command) {
    effects.propose(
        audited("the maintenance schedule", std::move(what), at.wall, std::move(command)));
  };
  for (const AgentId& id : parts_.state.agents_in_maintenance()) {
    const AgentRecord& agent = *parts_.state.find(id);
    const bool is_out = agent.service == Service::draining || agent.service == Service::drained;
    if (at.wall >= agent.maintenance->ends) {
      if (agent.service == Service::draining) continue;
      if (is_out)
        propose("reactivate agent " + id.value(), SetService{id, Service::active, at.wall});
      propose("end of maintenance of agent " + id.value(), ScheduleMaintenance{id, std::nullopt});
    } else if (at.wall >= agent.maintenance->begins &&
               (!is_out || agent.drain_deadline != WallTime())) {
      propose("drain agent " + id.value(), SetService{id, Service::draining, at.wall});
    }
  }
}

}  // namespace cluster::master
