#include "master/reserved_use.hpp"

#include <utility>

#include "api/model/holdings.hpp"

namespace cluster::master {
namespace {

// No framework can have this id, because of the space.
const FrameworkId& keeper() {
  static const FrameworkId id("reserved resources");
  return id;
}

}  // namespace

AgentResources unused_reserves(const ClusterState& state, const AgentRecord& agent,
                               const std::vector<TaskDetails>& launching) {
  AgentResources unused;
  for (const Reservation& one : agent.reservations) {
    unused.add(Reservation{one.holders, registry::left_within(agent, one.holders)});
  }
  for (const Volume& volume : agent.volumes) {
    if (volume.state == Volume::State::ready) unused.add(volume);
  }
  if (!unused.has_reserved()) return unused;
  if (const TasksOfAgent* its = state.tasks_of(agent.id)) {
    for (const TaskKey& key : its->keys) {
      const TaskRecord& task = *state.find(key);
      if (task.details && !is_terminal(task.status.state)) unused.remove(*task.details);
    }
  }
  for (const TaskDetails& details : launching) unused.remove(details);
  return unused;
}

// The disk of volumes is kept in any case: it is no part of a task's resources.
bool ReservedUse::update(const AgentRecord& agent, const AgentResources& unused) {
  if (agent.reservations.empty() && !has(agent.id)) return false;
  Kept kept = sum_by_role(unused.reserved, agent.volumes);
  std::erase_if(kept, [](const auto& one) { return one.second.empty(); });

  Kept& known = kept_[agent.id];
  const bool has_changed = known != kept;
  if (has_changed) {
    for (const auto& [role, resources] : known) {
      allocator_.recover(keeper(), agent.id, resources, Time::min(), {.role = role});
    }
    for (const auto& [role, resources] : kept) {
      allocator_.charge(keeper(), agent.id, resources, {.role = role});
    }
    known = std::move(kept);
  }
  if (agent.reservations.empty()) kept_.erase(agent.id);
  return has_changed;
}

}  // namespace cluster::master
