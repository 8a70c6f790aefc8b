#include "master/state/teams.hpp"
#include "formats/state_rules.hpp"

#include <algorithm>

namespace cluster::registry {

bool has_teams(const ClusterState& state) {
  const auto& tables = state.tables();
  const auto is_team = [&](const auto& term) {
    return is_team_role(tables, term.first) &&
           documents::teams.find(tables, term.first).or_empty().state != TeamState::deleted;
  };
  if (std::ranges::any_of(projects_by_role.terms(tables), is_team)) return true;
  return std::ranges::any_of(documents::teams.all(tables),
                             [](const auto& team) { return team->state != TeamState::deleted; });
}

std::string problem_of_removed_team(const ClusterState& state, const std::string& role) {
  const auto& tables = state.tables();
  if (state.format() < format_of_team_records || !is_of_removed_team(tables, role)) return {};
  const TeamRecord team = team_record(tables, team_of_role(tables, role));
  const std::string fact = "role " + team.role + " belongs to the removed team " + team.name;
  if (team.state != TeamState::deleted)
    return fact + "; see `cluster teams show " + team.name + "`";
  const auto next = find_team(tables, team.name);
  return fact + ", and is never used again; " +
         (next ? "the present team " + next->name + " has the role " + next->role
               : "choose another role");
}

std::string problem_of_removed_team(const ClusterState& state, const GrantRecord& grant) {
  return problem_of_removed_team(state, team_of(state.tables(), grant));
}

bool is_only_in_team(const ClusterState& state, const std::string& team, const std::string& user,
                     const std::vector<std::string>& groups) {
  const auto grants = personal_grants(state.tables(), user, groups);
  return !grants.empty() && std::ranges::all_of(grants, [&](const GrantRecord* grant) {
    return team_of(state.tables(), *grant) == team;
  });
}

std::optional<SetDocument> command_to_store_team(const ClusterState& state,
                                                 const std::string& team) {
  if (team.empty() || state.format() < format_of_team_records ||
      documents::teams.find(state, team).exists())
    return std::nullopt;
  return documents::teams.write(team, team_record(state.tables(), team), 0);
}

}  // namespace cluster::registry
