// Says which roles there are, and what each uses. Pure.
//
// `tables` are those of a state or of a view.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "api/lists/amounts.hpp"
#include "api/model/agent_resources.hpp"
#include "api/model/holdings.hpp"
#include "api/wire/admin_body.hpp"
#include "api/wire/resource_messages.hpp"
#include "base/task/spec_rules.hpp"
#include "master/operator/queries/holdings.hpp"
#include "master/operator/queries/queries.hpp"

namespace cluster::operators {

// Sums open tasks by their framework and the role that their job names. Tasks without such a
// role have that of their framework; here it is empty.
using HeldByRole = std::map<std::pair<FrameworkId, std::string>, Holdings>;
HeldByRole held_by_role(const View&);

// Sums up the scalars of the registered agents.
template <class Tables>
Amounts total_of_agents(const Tables& tables) {
  Amounts total;
  for (const auto& [id, agent] : tables.agents) {
    if (agent.state != AgentRecord::State::registered) continue;
    for (const auto& [name, value] : agent.total.values()) {
      const auto* amount = std::get_if<Scalar>(&value);
      if (amount != nullptr) total[name] = total[name] + *amount;
    }
  }
  return total;
}

// Sums what is reserved for each role and used by no task. Volumes are no part of what tasks use.
template <class Tables>
std::map<std::string, Resources> unused_by_role(const Tables& tables) {
  std::map<AgentId, AgentResources> unused;
  for (const auto& [id, agent] : tables.agents) {
    for (const Reservation& one : agent.reservations) {
      unused[id].add(Reservation{one.holders, registry::left_within(agent, one.holders)});
    }
  }
  if (unused.empty()) return {};
  for (const auto& [key, task] : tables.tasks) {
    if (task.details->reserved.empty() || is_terminal(task.status.state)) continue;
    const auto its = unused.find(task.agent);
    if (its != unused.end()) its->second.remove(*task.details);
  }
  std::map<std::string, Resources> by_role;
  for (const auto& [id, resources] : unused) {
    const auto its = sum_by_role(resources.reserved, tables.agents.get(id)->volumes);
    for (const auto& [role, more] : its) {
      Resources& sum = by_role[role];
      if (sum.compatible(more)) sum += more;
    }
  }
  return by_role;
}

using RolesByName = std::map<std::string, wire::RoleRow>;
// The rows have no share.
template <class Tables>
RolesByName roles_of(const Tables& tables, const HeldByRole& held) {
  RolesByName rows;
  const auto row_of = [&](std::string_view name) -> wire::RoleRow& {
    wire::RoleRow& row = rows[std::string(name)];
    if (row.record.name.empty()) row.record.name = name;
    row.share = -1;
    return row;
  };
  for (const auto& [name, record] : tables.roles) row_of(name).record = record;
  for (const auto& [id, framework] : tables.frameworks) {
    if (framework.state != FrameworkRecord::State::removed) ++row_of(framework.role).frameworks;
  }
  for (const auto& [owner, holdings] : held) {
    const FrameworkRecord* framework = tables.frameworks.get(owner.first);
    const bool is_gone =
        framework == nullptr || framework->state == FrameworkRecord::State::removed;
    if (is_gone || holdings.tasks() == 0) continue;
    std::string_view role = owner.second.empty() ? framework->role : owner.second;
    for (; !role.empty(); role = rules::role_around(role)) {
      wire::RoleRow& row = row_of(role);
      row.tasks += holdings.tasks();
      if (row.used.compatible(holdings.used())) row.used += holdings.used();
    }
  }
  for (const auto& [name, resources] : unused_by_role(tables)) {
    for (std::string_view role = name; !role.empty(); role = rules::role_around(role)) {
      wire::RoleRow& row = row_of(role);
      if (row.used.compatible(resources)) row.used += resources;
    }
  }
  return rows;
}

// Answers GetRoles.
wire::RoleRows role_rows(const View&, const registry::CallerRights&);

}  // namespace cluster::operators
