// Lists the teams, and chooses the role of a new one.
#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "api/wire/team_messages.hpp"
#include "master/controllers/teams/requests/team_remains.hpp"
#include "master/operator/queries/project_queries.hpp"
#include "master/operator/requests/request_kinds.hpp"
#include "master/state/teams.hpp"

namespace cluster::operators {
namespace {

// Release 1.0 leaves no record of a removed team, but it leaves these.
bool had_project(const ClusterView& state, const std::string& role, const std::string& project) {
  const auto is_trace = [&](const std::string& its_role, const std::string& name) {
    return is_in_project(project, name) && rules::is_role_within(its_role, role);
  };
  for (const auto& [id, grant] : state.grants) {
    if (is_trace(grant.role, grant.job)) return true;
  }
  for (const auto& [id, job] : state.jobs) {
    if (is_trace(role_of(job.spec), id.value())) return true;
  }
  for (const auto& [key, event] : state.events) {
    if (is_trace(event.first.role, event.first.job)) return true;
  }
  return std::ranges::any_of(documents::volume_backups.all(state), [&](const auto& history) {
    return is_trace(history->identity.role, history->volume);
  });
}

// The name of a project has no dot, so a numbered role is never another team's default.
std::string role_for_new_team(const ClusterView& state, const std::string& name) {
  if (documents::projects.find(state, name).exists()) return name;
  std::string role = name;
  for (int number = 2; registry::is_team_role(state, role) || had_project(state, role, name);
       ++number)
    role = name + "." + std::to_string(number);
  return role;
}

wire::TeamRows team_rows(const View& view, const wire::GetTeams& request,
                         const registry::CallerRights& rights) {
  const ClusterView& state = view.state;
  const bool is_admin = rights.allows(Right::permissions, {});
  wire::TeamRows response;
  std::map<std::string, TeamRecord> records = abandoned_teams(state);
  std::string only = request.role;
  if (!request.name.empty()) {
    if (is_admin) response.free_role = role_for_new_team(state, request.name);
    only = registry::find_team(state, request.name).value_or(TeamRecord()).role;
    for (const auto& [role, team] : records) {
      if (only.empty() && team.name == request.name) only = role;
    }
    if (only.empty()) return response;
  }
  for (const std::string& role : registry::team_roles(state))
    records[role] = registry::team_record(state, role);
  std::map<std::string, wire::TeamRow> teams;
  for (const auto& [role, team] : records) {
    if (!only.empty() && role != only) continue;
    teams[role] = {.name = team.name,
                   .id = team.id,
                   .role = role,
                   .state = team.state,
                   .outranks_others = team.outranks_others};
  }
  for (const ProjectInfo& project : project_rows(view, {}, rights).rows) {
    const auto team = teams.find(registry::team_of_role(state, project.role));
    if (team == teams.end()) continue;
    team->second.projects.push_back(
        {.name = project.name, .state = project.state, .revision = project.revision});
  }
  for (const auto& [id, grant] : state.grants) {
    if (!is_admin && !registry::AccessControl::concerns(grant, rights.caller())) continue;
    const std::string owner = registry::team_of(state, grant);
    const auto team = teams.find(owner.empty() ? grant.role : owner);
    if (team != teams.end()) team->second.members.push_back(grant);
  }
  for (auto& [role, row] : teams) {
    if (!is_admin && row.projects.empty() && !rights.sees_role(role)) continue;
    if (role == request.role && rights.allows(Right::view, {}))
      row.remains = remains_of_team(state, role);
    response.rows.push_back(std::move(row));
  }
  std::ranges::stable_sort(response.rows, {}, &wire::TeamRow::name);
  return response;
}

}  // namespace

RequestKind handle_with(Handler<wire::GetTeams> handler) { return handler.answers<team_rows>(); }

}  // namespace cluster::operators
