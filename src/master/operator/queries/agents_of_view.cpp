#include "master/operator/queries/agents_of_view.hpp"

#include <algorithm>

#include "master/shared_problems.hpp"
#include "master/state/reservation_access.hpp"

namespace cluster::operators {

AgentsOfView::AgentsOfView(const View& view, const registry::CallerRights& rights) : view_(view) {
  for_each_holder(view, [&](const FrameworkId&, const AgentId& agent, const auto& resources) {
    held_.add(agent, resources);
  });
  all_.reserve(view.state.agents.size());
  auto connected = view.live.agents.begin();  // Both are sorted.
  for (const auto& [id, record] : view.state.agents) {
    while (connected != view.live.agents.end() && *connected < id) ++connected;
    const auto problems = view.live.problems.find(id);
    const auto load = view.live.utilization.find(id);
    all_.push_back({.record = &record,
                    .held = &held_[id],
                    .is_connected = connected != view.live.agents.end() && *connected == id,
                    .problems = problems == view.live.problems.end() ? nullptr : &problems->second,
                    .load = load == view.live.utilization.end() ? nullptr : &load->second});
  }
  if (rights.allows(Right::view, {})) return;
  for (AgentOfView& agent : all_) {
    if (!agent.record->reservations.empty()) {
      agent.record = &visible_records_.emplace_back(
          registry::without_hidden_reservations(*agent.record, rights));
    }
    if (agent.problems != nullptr)
      agent.problems = &shared_problems_.emplace_back(master::shared_problems(*agent.problems));
  }
}

wire::AgentRow AgentsOfView::row(const AgentOfView& agent) const {
  wire::AgentRow row{.record = *agent.record,
                     .connected = agent.is_connected,
                     .used = agent.held->used(),
                     .tasks = agent.held->tasks(),
                     .utilization = agent.utilization()};
  row.used -= row.utilization.reclaimed;
  if (agent.problems != nullptr) row.problems = *agent.problems;
  const auto features = view_.live.features.find(agent.record->id);
  if (features != view_.live.features.end()) row.features = features->second;
  const auto process = view_.live.processes.find(agent.record->id);
  if (process != view_.live.processes.end()) {
    row.version = process->second.version;
    row.certificate = process->second.certificate;
    row.clock_offset_seconds = process->second.clock_offset_seconds;
  }
  const auto wait = view_.live.fence_waits.find(agent.record->id);
  if (wait != view_.live.fence_waits.end()) row.fence_wait = wait->second;
  return row;
}

}  // namespace cluster::operators
