// Says to which team something belongs (ADR 0098). Pure. `tables` are those of a state or a view.
//
// The functions name a team by its role, and return an empty text for none. Their results depend on
// grants, projects and the documents of teams, so an index must not store them.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/access.hpp"
#include "api/model/project.hpp"
#include "api/model/team.hpp"
#include "base/task/spec_rules.hpp"
#include "cluster/project_names.hpp"
#include "cluster/rules.hpp"
#include "master/state/cluster_state.hpp"
#include "master/state/document_index.hpp"

namespace cluster::registry {

inline IndexTerms project_role_terms(const ProjectRecord& project) { return {project.role}; }
inline constexpr DocumentIndex<documents::projects, project_role_terms> projects_by_role{
    "projects by role"};
inline IndexTerms grant_role_terms(const GrantRecord& grant) { return {grant.role}; }
inline constexpr TableIndex<GrantRecord> grants_by_role{"grants by role", grant_role_terms};

// A team needs no document if an administrator has set up its parts, as release 1.0 does.
template <class Tables>
bool is_team_role(const Tables& tables, std::string_view role) {
  if (role.empty() || role == "*") return false;
  if (documents::teams.find(tables, role).exists()) return true;
  if (tables.grants.begin() == tables.grants.end()) return false;
  if (documents::projects.find(tables, role).or_empty().role == role) return true;
  return projects_by_role.terms(tables).contains(role) &&
         tables.grants.terms(grants_by_role).contains(role);
}

template <class Tables>
std::string team_of_role(const Tables& tables, std::string_view role) {
  while (!role.empty() && !is_team_role(tables, role)) role = rules::role_around(role);
  return std::string(role);
}

template <class Tables>
std::string team_of_project(const Tables& tables, std::string_view project) {
  if (project.empty()) return {};
  return team_of_role(tables, documents::projects.find(tables, project).or_empty().role);
}

template <class Tables>
std::string team_of(const Tables& tables, const AccessObject& object) {
  const bool has_role = !object.role.empty() && object.role != "*";
  return has_role ? team_of_role(tables, object.role)
                  : team_of_project(tables, project_of_name(object.job));
}

// The narrower of the grant's role and its project decides.
template <class Tables>
std::string team_of(const Tables& tables, const GrantRecord& grant) {
  const auto project = documents::projects.find(tables, project_of_name(grant.job));
  const bool covers_project =
      project && (grant.role.ends_with('*') || rules::is_role_within(project->role, grant.role));
  return team_of_role(tables, covers_project ? project->role : grant.role);
}

// Returns the grants to the user and to the groups, without those to everybody.
template <class Tables>
std::vector<const GrantRecord*> personal_grants(const Tables& tables, const std::string& user,
                                                const std::vector<std::string>& groups = {}) {
  std::vector<const GrantRecord*> found;
  const auto add = [&](const std::string& principal) {
    for (auto at = tables.grants.lower_bound(principal);
         at != tables.grants.end() && at->second.principal == principal; ++at)
      found.push_back(&at->second);
  };
  if (!user.starts_with("group:")) add(user);
  for (const std::string& group : groups) add("group:" + group);
  return found;
}

// A member of several teams counts for the first one, and an administrator for none.
template <class Tables>
std::string team_of(const Tables& tables, const Caller& caller) {
  std::string team;
  if (caller.workload) {
    team = team_of_project(tables, caller.workload->project);
    return team.empty() ? team_of_role(tables, caller.workload->role) : team;
  }
  if (caller.is_trusted) return team;
  for (const GrantRecord* grant : personal_grants(tables, caller.name, caller.groups)) {
    if (is_for_permissions(*grant)) return {};
    if (team.empty()) team = team_of(tables, *grant);
  }
  return team;
}

// A team without a document is named after the project that an administrator has chosen.
template <class Tables>
TeamRecord team_record(const Tables& tables, const std::string& team) {
  if (team.empty()) return {};
  if (const auto stored = documents::teams.find(tables, team)) return *stored;
  std::set<std::string_view> granted;
  for (const GrantRecord* grant : tables.grants.lookup(grants_by_role, team))
    granted.insert(project_of_name(grant->job));
  TeamRecord record{.name = team, .role = team};
  int best = 0;
  for (const auto& project : projects_by_role.lookup(tables, team)) {
    const int rank = project->name == team ? 3 : granted.contains(project->name) ? 2 : 1;
    if (rank <= best) continue;
    best = rank;
    record.name = project->name;
    record.id = project->id;
  }
  return record;
}

// Returns all teams that are not deleted.
template <class Tables>
std::vector<std::string> team_roles(const Tables& tables) {
  std::set<std::string> roles;
  for (const auto& [role, projects] : projects_by_role.terms(tables)) {
    if (is_team_role(tables, role)) roles.insert(role);
  }
  for (const auto& team : documents::teams.all(tables)) {
    roles.insert(team.key());
    if (team->state == TeamState::deleted) roles.erase(team.key());
  }
  return {roles.begin(), roles.end()};
}

// True if `team_roles` would return any.
bool has_teams(const ClusterState&);

// Finds a team by its name, or else by its role. Among namesakes, the project of that name decides.
template <class Tables>
std::optional<TeamRecord> find_team(const Tables& tables, const std::string& name) {
  std::optional<TeamRecord> found;
  for (const std::string& role : team_roles(tables)) {
    const TeamRecord team = team_record(tables, role);
    if (team.name == name && team_of_project(tables, name) == role) return team;
    if (team.name == name || (!found && role == name)) found = team;
  }
  return found;
}

template <class Tables>
bool is_of_removed_team(const Tables& tables, std::string_view role) {
  for (; !role.empty(); role = rules::role_around(role)) {
    if (documents::teams.find(tables, role).or_empty().state != TeamState::active) return true;
  }
  return false;
}

// Says why nothing can be given to this role any more; empty: it can.
std::string problem_of_removed_team(const ClusterState&, const std::string& role);
std::string problem_of_removed_team(const ClusterState&, const GrantRecord&);

// True if the user and the groups have grants, and all of them are the team's.
bool is_only_in_team(const ClusterState&, const std::string& team, const std::string& user,
                     const std::vector<std::string>& groups = {});

// Returns the command that gives the team a document, so that it outlives its grants and projects.
// Returns none if it has one.
std::optional<SetDocument> command_to_store_team(const ClusterState&, const std::string& team);

}  // namespace cluster::registry
