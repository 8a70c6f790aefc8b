#include "master/controllers/drains/machine_drains.hpp"

#include <utility>

#include "master/machine_maintenance.hpp"

namespace cluster::master {

MachineDrains::MachineDrains(ControllerContext& context) : context_(context) { wake_scheduled(); }

void MachineDrains::wake_scheduled() {
  const auto schedule = documents::maintenance.find(context_.state);
  has_schedule_ = schedule.exists();
  if (!schedule) return;
  for (const auto& [id, agent] : context_.state.agents()) {
    if (!entries_for(*schedule, agent).empty()) context_.keys.wake(id.value());
  }
}

void MachineDrains::on_applied(const std::vector<ClusterEvent>& events) {
  using Kind = ClusterEvent::Kind;
  for (const ClusterEvent& event : events) {
    if (event.kind == Kind::document_changed && documents::maintenance.has_name(event.document))
      wake_scheduled();
    if (has_schedule_ &&
        (event.kind == Kind::agent_registered || event.kind == Kind::agent_changed))
      context_.keys.wake(event.agent.value());
  }
}

void MachineDrains::reconcile(const std::string& key, const ControllerTurn& turn) {
  const AgentRecord* agent = context_.state.find(AgentId(key));
  const auto schedule = documents::maintenance.find(context_.state);
  if (agent == nullptr || !schedule) return;
  for (ClusterCommand& command : commands_to_follow(*schedule, *agent, turn.at.wall))
    context_.commit(key, std::move(command));
}

}  // namespace cluster::master
