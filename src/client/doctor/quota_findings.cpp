#include "client/doctor/quota_findings.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>

#include "api/lists/amounts.hpp"
#include "api/rules/quota_names.hpp"
#include "api/rules/team_ports.hpp"
#include "api/wire/resource_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "api/wire/team_messages.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_ports.hpp"
#include "client/tasks/task_finder.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

std::vector<Finding> findings_of_quota_names(const wire::RoleRows& roles,
                                             const wire::AgentRows& agents) {
  std::vector<Finding> findings;
  for (const wire::RoleRow& role : roles.rows) {
    for (const auto& limit : role.record.limit) {
      const auto offers_it = [&](const wire::AgentRow& agent) {
        return agent.record.total.scalar(limit.first) > Scalar();
      };
      const bool is_usual = operators::problem_of_quota_names({limit}, {}, [] {
                              return operators::Amounts();
                            }).empty();
      if (is_usual || std::ranges::any_of(agents.rows, offers_it)) continue;
      findings.push_back(
          {.severity = FindingSeverity::soon,
           .what =
               fmt::format("The limit {} of role {} has no effect: no agent offers this resource.",
                           amounts_text({limit}), role.record.name),
           .todo = {fmt::format("Unless agents will offer it, limit cpus, mem, disk, gpus or ports "
                                "instead, and remove it: cluster quota set {} --unlimited {}",
                                shell_word(role.record.name), shell_word(limit.first))}});
    }
  }
  return findings;
}

// A role's row unites the ports of all agents, so it can only rule out an excess.
bool may_exceed_default_ports(const wire::TeamRow& team, const wire::RoleRows& roles,
                              const wire::AgentRows& agents) {
  const auto role = std::ranges::find_if(
      roles.rows, [&](const wire::RoleRow& row) { return row.record.name == team.role; });
  if (role == roles.rows.end() || role->record.limit.contains("ports")) return false;
  const std::uint64_t used = count_ports(role->used);
  return std::ranges::any_of(agents.rows, [used](const wire::AgentRow& agent) {
    const std::uint64_t total = count_ports(agent.record.total);
    return total > 0 && used > total / 2;
  });
}

// Describes the excess in the cluster, or else on one agent. Returns "" if there is none.
std::string excess_of_team_ports(const std::string& role, const wire::AgentRows& agents,
                                 const wire::TaskRows& tasks) {
  std::map<AgentId, Resources> held;
  const auto add = [&](const AgentId& agent, const std::string& holder, const Resources& more) {
    if (rules::is_role_within(holder, role) && held[agent].compatible(more)) held[agent] += more;
  };
  for (const wire::TaskRow& task : tasks.rows) {
    if (!is_terminal(task.status.state)) add(task.agent, task.standing.role, task.resources);
  }
  std::string excess;
  const auto compare = [&](std::uint64_t used, std::uint64_t total, const std::string& where) {
    if (const std::uint64_t limit = operators::default_team_ports(total); used > limit)
      excess = fmt::format("{} ports {}, above its default limit of {}", used, where, limit);
  };
  std::uint64_t all_used = 0;
  std::uint64_t all_ports = 0;
  for (const wire::AgentRow& row : agents.rows) {
    const AgentRecord& agent = row.record;
    if (agent.state != AgentRecord::State::registered) continue;
    for (const Reservation& one : agent.reservations) {
      if (!one.holders.empty()) add(agent.id, one.holders.back().role, one.resources);
    }
    compare(count_ports(held[agent.id]), count_ports(agent.total), "on agent " + agent.id.value());
    all_used += count_ports(held[agent.id]);
    all_ports += count_ports(agent.total);
  }
  compare(all_used, all_ports, "in the cluster");
  return excess;
}

Finding finding_of_team_ports(const wire::TeamRow& team, const std::string& excess) {
  return {
      .severity = FindingSeverity::soon,
      .what = fmt::format("Team {} holds {}, so it gets no further ones there.", team.name, excess),
      .todo = {
          fmt::format("Use fewer, or let an admin run `cluster quota set {} --limit ports:NUMBER`.",
                      shell_word(team.role))}};
}

}  // namespace

Op<std::vector<Finding>> check_quota_names(Call call) {
  const auto roles = co_await call.ask<wire::RoleRows>(wire::GetRoles());
  if (!roles) co_return roles.error();
  if (findings_of_quota_names(*roles, {}).empty()) co_return std::vector<Finding>();
  const auto agents = co_await call.ask<wire::AgentRows>(wire::GetAgents());
  if (!agents) co_return agents.error();
  co_return findings_of_quota_names(*roles, *agents);
}

Op<std::vector<Finding>> check_team_ports(Call call) {
  std::vector<Finding> findings;
  const wire::GetTeams request;
  auto teams = co_await call.ask<wire::TeamRows>(request);
  if (!teams) co_return teams.error();
  if (teams->rows.empty()) co_return findings;
  const auto roles = co_await call.ask<wire::RoleRows>(wire::GetRoles());
  if (!roles) co_return roles.error();
  const auto agents = co_await call.ask<wire::AgentRows>(wire::GetAgents());
  if (!agents) co_return agents.error();
  std::erase_if(teams->rows, [&](const wire::TeamRow& team) {
    return team.state != TeamState::active || !may_exceed_default_ports(team, *roles, *agents);
  });
  if (teams->rows.empty()) co_return findings;
  const wire::SearchTasks living{.job = {}, .ended = false, .limit = 100'000};
  const auto tasks = co_await select_tasks(call, living);
  if (!tasks) co_return tasks.error();
  for (const wire::TeamRow& team : teams->rows) {
    const std::string excess = excess_of_team_ports(team.role, *agents, *tasks);
    if (!excess.empty()) findings.push_back(finding_of_team_ports(team, excess));
  }
  co_return findings;
}

}  // namespace cluster::calls
