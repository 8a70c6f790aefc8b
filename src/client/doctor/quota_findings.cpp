#include "client/doctor/quota_findings.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "api/lists/amounts.hpp"
#include "api/rules/quota_names.hpp"
#include "api/wire/resource_messages.hpp"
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

}  // namespace

Op<std::vector<Finding>> check_quota_names(Call call) {
  const auto roles = co_await call.ask<wire::RoleRows>(wire::GetRoles());
  if (!roles) co_return roles.error();
  if (findings_of_quota_names(*roles, {}).empty()) co_return std::vector<Finding>();
  const auto agents = co_await call.ask<wire::AgentRows>(wire::GetAgents());
  if (!agents) co_return agents.error();
  co_return findings_of_quota_names(*roles, *agents);
}

}  // namespace cluster::calls
