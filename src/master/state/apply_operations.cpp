// Roles, and the reservations and volumes that agents set aside for them.
//
// An operation takes effect in the entry that starts it: from then on, its resources are
// unavailable to others. Reservations are complete at that point, and so are new volumes, which
// agents create for the first task. The agent must remove the data of an old volume, and its report
// ends the operation. Resources that tasks use are released when the tasks end.
#include <algorithm>
#include <utility>

#include "api/model/agent_resources.hpp"
#include "api/model/holdings.hpp"
#include "base/check.hpp"
#include "base/task/spec_rules.hpp"
#include "master/state/apply.hpp"
#include "master/state/teams.hpp"

namespace cluster {

using Operation = OperationRecord;
using registry::find_reservation;
using registry::find_volume;
using registry::TaskPhase;

namespace {

const Resources& taken_by(const TaskRecord& task, const Holders& holders) {
  static const Resources nothing;
  const auto& reserved = task.details->reserved;
  auto at = std::ranges::find(reserved, holders, &Reservation::holders);
  return at == reserved.end() ? nothing : at->resources;
}

// Returns the part of a task's resources that comes from no reservation.
Resources taken_by_itself(const TaskRecord& task) {
  Resources rest = task.resources;
  for (const Reservation& one : task.details->reserved) {
    if (rest.compatible(one.resources)) rest -= one.resources;
  }
  return rest;
}

std::string problem_of_quota(const SetQuota& quota, bool has_importance) {
  const auto is_amount = [](const auto& part) {
    return !part.first.empty() && part.second >= Scalar() && part.second <= Scalar::max();
  };
  const bool has_amounts = !quota.guarantee.empty() || !quota.limit.empty();
  if (quota.role == "*" && (has_amounts || !has_importance))
    return "'*' is everyone and has no quota";
  if (!std::ranges::all_of(quota.guarantee, is_amount) ||
      !std::ranges::all_of(quota.limit, is_amount)) {
    return "a quota is of amounts of 0 or more, each with a name";
  }
  for (const auto& [name, limit] : quota.limit) {
    auto guarantee = quota.guarantee.find(name);
    if (guarantee != quota.guarantee.end() && guarantee->second > limit) {
      return "more " + name + " is guaranteed than its limit allows";
    }
  }
  return "";
}

}  // namespace

// Roles.

// A role's row holds only settings that differ from the defaults; an empty row is removed.
void RegistryApply::change_role(const std::string& name, auto body) {
  RoleRecord row{.name = name};
  const RoleRecord* known = tables_.roles.get(name);
  if (known == nullptr) {
    if (std::string problem = registry::problem_of_removed_team(state_, name); !problem.empty())
      return refuse({.role = name}, std::move(problem));
  }
  if (known == nullptr && tables_.roles.size() >= state_.limits_.roles_max) {
    return refuse({.role = name}, std::to_string(state_.limits_.roles_max) +
                                      " roles have a weight or a quota of their own already");
  }
  if (known != nullptr) row = erase(tables_.roles, name);
  body(row);
  if (!(row == RoleRecord{.name = name})) insert(tables_.roles, std::move(row));
  events_.push_back(ClusterEvent{.kind = Kind::role_changed, .role = name});
}

void RegistryApply::on(const SetWeight& command) {
  if (std::string problem = rules::problem_of_role(command.role); !problem.empty()) {
    return refuse({.role = command.role}, std::move(problem));
  }
  if (command.weight <= Scalar() || command.weight > rules::weight_max) {
    return refuse({.role = command.role}, "a weight is over 0 and at most 1000000");
  }
  change_role(command.role, [&](RoleRecord& row) { row.weight = command.weight; });
}

void RegistryApply::on(const SetQuota& command) {
  std::string problem = rules::problem_of_role(command.role);
  if (problem.empty()) problem = problem_of_quota(command, has_format_9());
  if (!problem.empty()) return refuse({.role = command.role}, std::move(problem));
  change_role(command.role, [&](RoleRecord& row) {
    row.guarantee = command.guarantee;
    row.limit = command.limit;
    if (has_format_9()) row.importance = command.importance;
  });
}

// Resources that tasks use.

Resources RegistryApply::used_within(const AgentId& agent, const Holders& holders) const {
  Resources used;
  for (const TaskKey& key : keys_of(state_, agent)) {
    const TaskRecord& task = *state_.find(key);
    if (phase(task) == TaskPhase::ended) continue;
    const Resources taken = holders.empty() ? taken_by_itself(task) : taken_by(task, holders);
    if (used.compatible(taken)) used += taken;
  }
  return used;
}

Resources RegistryApply::free_within(const AgentRecord& agent, const Holders& holders) const {
  Resources free = registry::left_within(agent, holders);
  const Resources used = used_within(agent.id, holders);
  return free.compatible(used) ? free -= used : free;
}

const TaskRecord* RegistryApply::user_of(const ClusterState& state, const AgentRecord& agent,
                                         const VolumeId& volume) {
  for (const TaskKey& key : keys_of(state, agent.id)) {
    const TaskRecord& task = *state.find(key);
    const auto& volumes = task.details->volumes;
    if (!is_terminal(task.status.state) && std::ranges::find(volumes, volume) != volumes.end()) {
      return &task;
    }
  }
  return nullptr;
}

// If nothing is set aside on the agent, only the allocator decides which resources are available.
std::string RegistryApply::problem_of_use(const TaskRecord& task, const AgentRecord& agent) const {
  if (agent.reservations.empty() && !task.details) return "";
  const auto& reserved = task.details->reserved;
  Resources rest = task.resources;
  for (std::size_t i = 0; i < reserved.size(); ++i) {
    const Reservation& one = reserved[i];
    if (i > 0 && !(reserved[i - 1].holders < one.holders)) return "what it takes is out of order";
    if (find_reservation(agent, one.holders) == nullptr) {
      return "nothing on the agent is reserved for " + registry::to_string(one.holders);
    }
    if (!rest.contains(one.resources)) return "it takes more of reservations than it needs";
    if (!free_within(agent, one.holders).contains(one.resources)) {
      return "less is free of what is reserved for " + registry::to_string(one.holders);
    }
    rest -= one.resources;
  }
  if (!agent.reservations.empty() && !free_within(agent, {}).contains(rest)) {
    return "less is free on the agent that is not reserved";
  }
  for (const VolumeId& id : task.details->volumes) {
    const Volume* volume = find_volume(agent, id);
    if (volume == nullptr || volume->state != Volume::State::ready) {
      return "the agent has no volume " + id.value() + " that is ready";
    }
    if (!volume->is_shared && user_of(state_, agent, id) != nullptr) {
      return "another task uses volume " + id.value();
    }
  }
  return "";
}

// Operations.

std::string RegistryApply::problem_of_operation(const Operation& operation) const {
  if (!operation.id) return "an operation needs an id";
  if (tables_.operations.contains(operation.id))
    return "an operation with this id is known already";
  const FrameworkRecord* framework = state_.find(operation.framework);
  if (operation.framework &&
      (framework == nullptr || framework->state == FrameworkRecord::State::removed)) {
    return "no such framework is known";
  }
  const AgentRecord* agent = state_.find(operation.agent);
  if (agent == nullptr) return "no such agent is known";
  if (agent->state != AgentRecord::State::registered) {
    return "the agent is " + registry::to_string(agent->state);
  }
  return problem_of_change(operation, *agent);
}

std::string RegistryApply::problem_of_change(const Operation& operation,
                                             const AgentRecord& agent) const {
  const auto& [holders, resources] = operation.reservation;
  const bool is_creation = operation.kind == Operation::Kind::create_volume;
  switch (operation.kind) {
    case Operation::Kind::reserve: {
      if (std::string problem = registry::problem_of_holders(holders); !problem.empty()) {
        return problem;
      }
      if (holders.back().is_static) return "a static reservation is made by the agent's own start";
      if (resources.empty()) return "a reservation is of something";
      const Holders outer(holders.begin(), holders.end() - 1);
      if (free_within(agent, outer).contains(resources)) return "";
      return "the agent has less free" + (outer.empty() ? "" : " of " + registry::to_string(outer));
    }
    case Operation::Kind::unreserve:
      if (find_reservation(agent, holders) == nullptr) return "there is no such reservation";
      if (holders.back().is_static) return "a static reservation ends with the agent's own";
      if (resources.empty()) return "a reservation is of something";
      if (free_within(agent, holders).contains(resources)) return "";
      return "less is free of what is reserved for " + registry::to_string(holders);
    default: break;
  }
  const Volume& volume = operation.volume;
  const Volume* known = find_volume(agent, volume.id);
  if (!is_creation) {
    if (known == nullptr || known->state != Volume::State::ready) {
      return "the agent has no volume " + volume.id.value() + " that is ready";
    }
    if (user_of(state_, agent, volume.id) != nullptr) return "a task uses the volume";
    if (operation.kind == Operation::Kind::destroy_volume) return "";
    if (!has_format_9()) return "not all masters can change the size of volumes yet";
    std::string problem = problem_of_resize(operation, *known);
    const bool has_room =
        operation.kind == Operation::Kind::shrink_volume ||
        free_within(agent, known->holders).scalar("disk") >= resources.scalar("disk");
    if (!problem.empty() || has_room) return problem;
    return "less disk is free of what is reserved for " + registry::to_string(known->holders);
  }
  if (!volume.id) return "a volume needs an id";
  if (known != nullptr) return "the agent has a volume " + volume.id.value() + " already";
  if (find_reservation(agent, volume.holders) == nullptr) return "a volume lies in reserved disk";
  if (volume.disk <= Scalar()) return "a volume has room";
  if (free_within(agent, volume.holders).scalar("disk") >= volume.disk) return "";
  return "less disk is free of what is reserved for " + registry::to_string(volume.holders);
}

namespace {

void reserve(std::vector<Reservation>& all, const Reservation& more) {
  auto at = std::ranges::lower_bound(all, more.holders, {}, &Reservation::holders);
  if (at != all.end() && at->holders == more.holders) {
    at->resources += more.resources;
  } else {
    all.insert(at, more);
  }
}

void unreserve(std::vector<Reservation>& all, const Reservation& less) {
  auto at = std::ranges::lower_bound(all, less.holders, {}, &Reservation::holders);
  at->resources -= less.resources;
  if (at->resources.empty()) all.erase(at);
}

Volume& volume_of(AgentRecord& agent, const VolumeId& id) {
  auto at = std::ranges::find(agent.volumes, id, &Volume::id);
  CLUSTER_CHECK(at != agent.volumes.end(), "a volume outlives its operations", agent.id, id);
  return *at;
}

// Removes what the first format does not have.
void forget_newer(Operation& operation) {
  for (Holders* holders : {&operation.reservation.holders, &operation.volume.holders}) {
    for (Holder& holder : *holders) {
      holder.principal.clear();
      holder.labels.clear();
    }
  }
  operation.volume.target.clear();
}

}  // namespace

void RegistryApply::on(const StartOperation& command) {
  Operation row = command.operation;
  if (!has_format_9()) forget_newer(row);
  if (std::string problem = problem_of_operation(row); !problem.empty()) {
    return refuse({.agent = row.agent, .framework = row.framework, .operation = row.id},
                  std::move(problem));
  }
  row.message.clear();
  row.state = Operation::State::pending;
  change(tables_.agents, row.agent, [&](AgentRecord& agent) {
    Volume volume = row.volume;
    volume.state = has_format_9() ? Volume::State::ready : Volume::State::creating;
    volume.since = row.since;
    switch (row.kind) {
      case Operation::Kind::reserve: reserve(agent.reservations, row.reservation); break;
      case Operation::Kind::unreserve: unreserve(agent.reservations, row.reservation); break;
      case Operation::Kind::create_volume:
        agent.volumes.insert(std::ranges::lower_bound(agent.volumes, volume.id, {}, &Volume::id),
                             std::move(volume));
        break;
      case Operation::Kind::destroy_volume: {
        Volume& known = volume_of(agent, row.volume.id);
        known.state = Volume::State::destroying;
        if (has_format_9()) known.disk = Scalar();
        break;
      }
      case Operation::Kind::grow_volume:
      case Operation::Kind::shrink_volume: {
        Scalar& disk = volume_of(agent, row.volume.id).disk;
        const Scalar change = row.reservation.resources.scalar("disk");
        disk = row.kind == Operation::Kind::grow_volume ? disk + change : disk - change;
        break;
      }
    }
  });
  tell(Kind::agent_changed, row.agent);
  const bool needs_agent = row.kind == Operation::Kind::destroy_volume ||
                           (row.kind == Operation::Kind::create_volume && !has_format_9());
  if (!needs_agent) row.state = Operation::State::finished;
  const OperationId id = row.id;
  insert(tables_.operations, std::move(row));
  keep_or_forget(id);
}

void RegistryApply::on(const EndOperation& command) {
  const Operation* known = tables_.operations.get(command.operation);
  if (known == nullptr || known->state != Operation::State::pending) {
    return refuse({.operation = command.operation}, "no such operation is pending");
  }
  const bool is_gone = command.has_failed == (known->kind == Operation::Kind::create_volume);
  const AgentId id = known->agent;
  const Volume* volume = find_volume(*state_.find(id), known->volume.id);
  if (!is_gone && volume != nullptr && volume->disk <= Scalar()) {
    return refuse({.agent = id, .operation = command.operation},
                  "the volume cannot come back, because its disk may be in use again");
  }
  change(tables_.agents, id, [&](AgentRecord& agent) {
    volume_of(agent, known->volume.id).state = Volume::State::ready;
    if (is_gone) std::erase_if(agent.volumes, [&](auto& v) { return v.id == known->volume.id; });
  });
  tell(Kind::agent_changed, id);
  change(tables_.operations, command.operation, [&](Operation& row) {
    row.state = command.has_failed ? Operation::State::failed : Operation::State::finished;
    row.message = command.message;
    row.since = command.at;
  });
  keep_or_forget(command.operation);
}

void RegistryApply::on(const AcknowledgeOperation& command) {
  const Operation* known = tables_.operations.get(command.operation);
  if (known == nullptr || known->state == Operation::State::pending) {
    return refuse({.operation = command.operation}, "no such operation has ended");
  }
  const Operation row = erase(tables_.operations, command.operation);
  events_.push_back(ClusterEvent{.kind = Kind::operation_changed,
                                 .agent = row.agent,
                                 .framework = row.framework,
                                 .operation = row.id});
}

// Reports the operation. Removes its row if the operation has ended and nobody is left to be
// informed.
void RegistryApply::keep_or_forget(const OperationId& id) {
  const Operation& row = *tables_.operations.get(id);
  events_.push_back(ClusterEvent{.kind = Kind::operation_changed,
                                 .agent = row.agent,
                                 .framework = row.framework,
                                 .message = row.message,
                                 .operation = id});
  const FrameworkRecord* framework = state_.find(row.framework);
  const bool is_heard = framework != nullptr && framework->state != FrameworkRecord::State::removed;
  if (row.state != Operation::State::pending && !is_heard) erase(tables_.operations, id);
}

void RegistryApply::forget_operations_of(const FrameworkId& framework) {
  std::vector<OperationId> ended;
  for (const auto& [id, row] : tables_.operations) {
    if (row.framework == framework && row.state != Operation::State::pending) ended.push_back(id);
  }
  for (const OperationId& id : ended) erase(tables_.operations, id);
}

void RegistryApply::fail_operations_on(const AgentId& agent, WallTime at) {
  std::vector<OperationId> pending;
  for (const auto& [id, row] : tables_.operations) {
    if (row.agent == agent && row.state == Operation::State::pending) pending.push_back(id);
  }
  for (const OperationId& id : pending) {
    change(tables_.operations, id, [&](Operation& row) {
      row.state = Operation::State::failed;
      row.message = "the agent is gone";
      row.since = at;
    });
    keep_or_forget(id);
  }
}

}  // namespace cluster
