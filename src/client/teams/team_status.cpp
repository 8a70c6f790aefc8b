// Lists teams with their quotas and their usage.
#include <string>
#include <utility>
#include <vector>

#include "api/lists/amounts.hpp"
#include "api/lists/common_fields.hpp"
#include "api/lists/resource_lists.hpp"
#include "api/wire/limit_messages.hpp"
#include "api/wire/resource_messages.hpp"
#include "api/wire/team_messages.hpp"
#include "base/reasons/reasons.hpp"
#include "client/start.hpp"
#include "cluster/client/listings.hpp"

namespace cluster::calls {
namespace {

TeamStatus status_of_team(const wire::TeamRow& row, const wire::RoleRows& roles) {
  TeamStatus team{.name = row.name,
                  .id = row.id,
                  .role = row.role,
                  .state = row.state,
                  .members = row.members,
                  .quota = {.name = row.role},
                  .outranks_others = row.outranks_others};
  for (const ProjectInfo& project : row.projects) team.projects.push_back(project.name);
  for (const wire::RoleRow& role : roles.rows) {
    if (role.record.name == row.role) team.quota = operators::info_of(role);
  }
  return team;
}

Op<std::vector<TeamStatus>> list_teams(Call call, std::string name) {
  const wire::GetTeams request{.name = name};
  const auto teams = co_await call.ask<wire::TeamRows>(request);
  if (!teams) co_return teams.error();
  const wire::GetRoles get_roles;
  const auto roles = co_await call.ask<wire::RoleRows>(get_roles);
  if (!roles) co_return roles.error();
  std::vector<TeamStatus> found;
  for (const wire::TeamRow& row : teams->rows) found.push_back(status_of_team(row, *roles));
  co_return found;
}

Op<TeamStatus> get_team(Call call, std::string name) {
  auto teams = co_await list_teams(call, name);
  if (!teams) co_return teams.error();
  if (teams->empty() || name.empty()) co_return reasons::not_found("team", name);
  const wire::GetLimits query{name};
  const auto limits = co_await call.ask<LimitList>(query);
  // A caller may see one of the team's projects without seeing its role.
  if (!limits && limits.error().code != Errc::not_found) co_return limits.error();
  if (limits) teams->front().shares = limits->shares;
  co_return std::move(teams->front());
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<std::vector<TeamStatus>> Client::ProjectApi::list_teams() const {
  return calls::start(client_, calls::list_teams, std::string());
}

Op<TeamStatus> Client::ProjectApi::get_team(std::string name) const {
  return calls::start(client_, calls::get_team, std::move(name));
}

Listing list_of(const std::vector<TeamStatus>& teams) {
  using Row = TeamStatus;
  static const auto& table = *new operators::FieldTable<Row>{
      {"name", &Row::name, "TEAM"},
      {"id", &Row::id, "ID"},
      {"role", &Row::role, "ROLE"},
      {"state", &Row::state, "STATE"},
      {"projects",
       [](const Row& row) {
         return operators::with_text(row.projects, operators::joined(row.projects));
       },
       "PROJECTS"},
      {"limit", [](const Row& row) { return operators::amounts_text(row.quota.limit); }, "LIMIT"},
      {"used", [](const Row& row) { return row.quota.used; }, "USES"}};
  return table.list(teams);
}

}  // namespace cluster
