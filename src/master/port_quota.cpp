#include "master/port_quota.hpp"

#include <algorithm>
#include <utility>

#include "api/rules/team_ports.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_ports.hpp"
#include "master/state/teams.hpp"

namespace cluster::master {

std::string PortQuota::refusal(std::uint64_t more) const {
  if (more <= left()) return {};
  return "role " + role + " would exceed its limit of " + std::to_string(limit) + " ports" +
         (agent ? " on agent " + agent.value() : "") + ": it uses " + std::to_string(used) +
         " and asks for " + std::to_string(more) +
         "; use fewer, or ask an admin for `cluster quota set " + role + " --limit ports:NUMBER`";
}

PortQuota port_quota_of(const ClusterState& state, const Allocator& allocator,
                        const OfferedPorts& offered, std::string_view role, const AgentId& agent,
                        bool is_growth) {
  const std::string team = is_growth ? registry::team_of_role(state.tables(), role) : "";
  PortQuota tightest;
  const auto add = [&](std::uint64_t limit, const AgentId& where) {
    PortQuota quota{.role = std::string(role), .limit = limit, .agent = where};
    quota.used = where ? allocator.ports_of(quota.role, where) : allocator.ports_of(quota.role);
    if (offered) quota.used -= std::min(quota.used, offered(quota.role, where));
    if (quota.left() < tightest.left()) tightest = std::move(quota);
  };
  for (; !role.empty(); role = rules::role_around(role)) {
    const RoleRecord* record = state.roles().get(std::string(role));
    if (record != nullptr && record->limit.contains("ports")) {
      add(static_cast<std::uint64_t>(record->limit.at("ports").in_thousandths() / 1000), {});
    } else if (role == team) {
      add(operators::default_team_ports(allocator.total_ports()), {});
      if (const AgentRecord* its = agent ? state.find(agent) : nullptr)
        add(operators::default_team_ports(count_ports(its->total)), agent);
    }
  }
  return tightest;
}

}  // namespace cluster::master
