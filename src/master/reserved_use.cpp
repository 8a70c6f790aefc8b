#include "master/reserved_use.hpp"

#include <utility>

#include "api/model/holdings.hpp"
#include "api/model/job.hpp"
#include "api/model/job_reserves.hpp"
#include "base/check.hpp"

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

std::vector<const TaskRecord*> open_tasks_on(const ClusterState& state, const AgentId& agent) {
  std::vector<const TaskRecord*> tasks;
  const TasksOfAgent* its = state.tasks_of(agent);
  if (its == nullptr) return tasks;
  for (const TaskKey& key : its->keys) {
    const TaskRecord* task = state.find(key);
    if (!is_terminal(task->status.state)) tasks.push_back(task);
  }
  return tasks;
}

// The disk of volumes is kept in any case: it is no part of a task's resources.
bool ReservedUse::update(const ClusterState& state, const AgentRecord& agent,
                         const std::vector<TaskDetails>& launching) {
  if (agent.reservations.empty() && !has(agent.id)) return false;
  Kept kept = sum_by_role(unused_reserves(state, agent, launching).reserved, agent.volumes);
  std::erase_if(kept, [](const auto& one) { return one.second.empty(); });

  AgentResources open{.reserved = free_for_jobs(agent, open_tasks_on(state, agent.id)).reserved};
  for (const TaskDetails& details : launching) open.remove(details);

  Kept& known = kept_[agent.id];
  const bool has_changed = known != kept;
  if (has_changed || open_[agent.id] != open) {
    open_[agent.id] = std::move(open);
    for (const auto& [role, resources] : known) {
      allocator_.recover(keeper(), agent.id, resources, Time::min(), {.role = role});
    }
    for (const auto& [role, resources] : kept) {
      allocator_.charge(keeper(), agent.id, resources, {.role = role});
    }
    known = std::move(kept);
  }
  if (agent.reservations.empty()) forget(agent.id);
  return has_changed;
}

void ReservedUse::forget(const AgentId& agent) {
  kept_.erase(agent);
  open_.erase(agent);
}

void ReservedUse::set_active(const AgentId& agent, bool is_active) {
  if (is_active) {
    active_.insert(agent);
  } else {
    active_.erase(agent);
  }
}

std::vector<Reservation> ReservedUse::open_on(const AgentId& agent) const {
  const auto open = open_.find(agent);
  return open != open_.end() && is_active(agent) ? open->second.reserved
                                                 : std::vector<Reservation>();
}

void ReservedUse::take(const AgentId& agent, const std::vector<Reservation>& parts,
                       const Account& account) {
  const std::string problem = open_[agent].take({.reserved = parts});
  CLUSTER_CHECK(problem.empty(), "a job takes only free reservations", agent, problem);
  for (const auto& [role, resources] : sum_by_role(parts, {})) {
    kept_[agent][role] -= resources;
    allocator_.recover(keeper(), agent, resources, Time::min(), {.role = role});
    allocator_.charge(jobs_framework(), agent, resources, account);
  }
}

void ReservedUse::give_back(const AgentId& agent, const std::vector<Reservation>& parts) {
  open_[agent].add(AgentResources{.reserved = parts});
  for (const auto& [role, resources] : sum_by_role(parts, {})) {
    kept_[agent][role] += resources;
    allocator_.charge(keeper(), agent, resources, {.role = role});
  }
}

}  // namespace cluster::master
