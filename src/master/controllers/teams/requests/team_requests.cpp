// Requests that store, change and remove teams. master/state/apply_teams.cpp has their effects.
#include <set>
#include <string>
#include <vector>

#include "api/wire/project_messages.hpp"
#include "api/wire/team_messages.hpp"
#include "base/reasons/reasons.hpp"
#include "master/authority/documents.hpp"
#include "master/controllers/teams/requests/team_remains.hpp"
#include "master/operator/local_users.hpp"
#include "master/operator/migration/admission.hpp"
#include "master/operator/requests/request_kinds.hpp"
#include "master/state/teams.hpp"

namespace cluster::operators {
namespace {

using wire::TeamAction;

std::string team_change_text(const wire::ChangeTeamRequest& request) {
  std::string text(word_of(request.action));
  if (request.action == TeamAction::finish) text += " the removal of";
  text += " team " + request.name;
  if (request.action == TeamAction::change)
    text += request.outranks_others ? ", outrank others" : ", do not outrank others";
  return request.volumes ? text + " with its data" : text;
}

// A caller who could not complete a removal must not begin it.
RequestNeeds needs_for(const Context&, const wire::ChangeTeamRequest& request) {
  RequestNeeds all = needs(team_change_text(request), Right::permissions);
  if (request.action == TeamAction::remove) {
    for (const Right right :
         {Right::view, Right::run, Right::secrets, Right::framework, Right::agents})
      all.needs.push_back({right, {}});
  }
  return all;
}

// Several groups of people may share a role, and must not be removed by the name of one of them.
std::string problem_of_other_members(const ClusterState& state, const TeamRecord& team) {
  const auto& tables = state.tables();
  for (const std::string& role : registry::team_roles(tables)) {
    if (role != team.role && rules::is_role_within(role, team.role))
      return "its role contains the team " + registry::team_record(tables, role).name +
             "; remove that first, with --volumes";
  }
  std::set<std::string> members;
  std::vector<const GrantRecord*> others;
  for (const auto& [id, grant] : state.grants()) {
    if (registry::team_of(tables, grant) != team.role) continue;
    const std::string_view project = project_of_name(grant.job);
    if (project.empty() || project == team.name) {
      members.insert(grant.principal);
    } else if (registry::team_of_project(tables, project) == team.role) {
      others.push_back(&grant);
    }
  }
  for (const GrantRecord* grant : others) {
    if (members.contains(grant->principal)) continue;
    return "project " + std::string(project_of_name(grant->job)) +
           " shares its role, and has the other member " + grant->principal +
           "; remove that grant to end both projects, or use `cluster projects remove` for one";
  }
  return {};
}

Result<void> check_team_removal(const ClusterState& state, const TeamRecord& team,
                                const wire::ChangeTeamRequest& request) {
  if (const std::string problem = problem_of_other_members(state, team); !problem.empty())
    return Error{Errc::failed, "team " + team.name + " is not removed: " + problem};
  for (const auto& project : documents::projects.all(state)) {
    if (!rules::is_role_within(project->role, team.role)) continue;
    const wire::ChangeProjectRequest close{.name = project->name,
                                           .action = wire::ProjectAction::remove};
    if (auto open = check_project_gate(close, state); !open) return open;
  }
  if (!request.volumes || request.backups) return {};
  // Archives in S3 could not be deleted later, without the team's secrets.
  const auto backups = remains_of_team(state.tables(), team.role).backups;
  if (backups.empty()) return {};
  return Error{
      Errc::failed,
      "team " + team.name + " has scheduled backups of " + backups.front().volume +
          "; add --backups to delete them too, or leave out --volumes to keep all its data"};
}

// Says what keeps a removal from being complete; empty: nothing.
std::string obstacle_of_team(const ClusterState& state, const TeamRecord& team, bool deletes) {
  const wire::TeamRemains left = remains_of_team(state.tables(), team.role);
  if (left.has_work) return "its work has not ended";
  for (const auto& project : documents::projects.all(state)) {
    if (rules::is_role_within(project->role, team.role) && (deletes || !project->is_removed))
      return "it still has the project " + project->name;
  }
  return deletes && !left.backups.empty() ? "it still has backups of " + left.backups.front().volume
                                          : "";
}

Result<TeamRecord> changed_team(const ClusterState& state, const wire::ChangeTeamRequest& request) {
  if (!registry::is_team_role(state.tables(), request.role))
    return reasons::not_found("team", request.name);
  if (documents::teams.find(state, request.role).is_foreign())
    return Error{Errc::failed,
                 "a newer version manages team " + request.name + "; start all masters with it"};
  TeamRecord team = registry::team_record(state.tables(), request.role);
  if (request.action == TeamAction::remove) {
    if (team.state == TeamState::deleted) return team;
    if (auto checked = check_team_removal(state, team, request); !checked) return checked.error();
    if (team.state == TeamState::active) team.state = TeamState::removing;
    if (request.volumes) team.state = TeamState::deleting;
  } else if (request.action == TeamAction::finish) {
    if (team.state != (request.volumes ? TeamState::deleting : TeamState::removing)) return team;
    if (const std::string why = obstacle_of_team(state, team, request.volumes); !why.empty())
      return Error{Errc::failed, "the removal of team " + team.name + " is incomplete: " + why};
    team.state = request.volumes ? TeamState::deleted : TeamState::removed;
  } else if (request.action == TeamAction::restore && team.state == TeamState::removed) {
    team.state = TeamState::active;
  } else if (team.state != TeamState::active) {
    return Error{Errc::failed, registry::problem_of_removed_team(state, team.role)};
  } else if (request.action == TeamAction::change) {
    team.outranks_others = request.outranks_others;
  }
  return team;
}

Result<TeamRecord> team_to_store(const ClusterState& state,
                                 const wire::ChangeTeamRequest& request) {
  if (registry::is_team_role(state.tables(), request.role))
    return registry::team_record(state.tables(), request.role);
  const auto project = documents::projects.find(state, request.name);
  if (project && project->role == request.role && !request.role.empty() && request.role != "*")
    return TeamRecord{.name = request.name, .id = project->id, .role = request.role};
  if (const auto left = abandoned_teams(state.tables()); left.contains(request.role))
    return left.at(request.role);
  return Error{Errc::invalid_argument, "a team needs a project with a role of its own"};
}

// The document gives nobody anything, so the audit trail has only the project, quota and grants.
void store_team(const Call& call, const wire::ChangeTeamRequest& request) {
  const auto team = team_to_store(call.state, request);
  if (!team) return call.fail(team.error());
  if (call.request.is_dry_run || documents::teams.find(call.state, request.role).exists())
    return call.reply(wire::Done{});
  store_owners(call);
  call.effects.propose(documents::teams.write(team->role, *team, 0, call.at.wall),
                       [&state = call.state, reply = call.reply, role = team->role](
                           master::Timestamp, const Result<void>& result, master::Effects&) {
                         if (result || documents::teams.find(state, role).exists())
                           return reply(wire::Done{});
                         reply(wire::Failure{result.error()});
                       });
}

// These removals precede the team's entry, because its grants say whose invitations end.
void remove_team_documents(const Call& call, const TeamRecord& team) {
  const auto remove = [&](const std::string& name) {
    if (const DocumentRecord* row = call.state.documents().get(name))
      call.effects.propose(RemoveDocument{.name = name, .replaces = row->revision});
  };
  for (const auto& token : documents::join_tokens.all(call.state)) {
    const JoinTokenInfo& invitation = token->info;
    const bool is_its =
        invitation.rights.empty()
            ? registry::is_only_in_team(call.state, team.role, invitation.user)
            : registry::team_of(call.state.tables(), pki::grant_of(invitation)) == team.role;
    if (is_its) remove(pki::token_document(token.key()));
  }
  if (team.state != TeamState::deleted) return;
  for (const char* prefix : {"shares/", "marathon/role-groups/"}) remove(prefix + team.role);
}

void change_team(const Call& call, const wire::ChangeTeamRequest& request) {
  if (!call.has_room()) return;
  if (request.action == TeamAction::store) return store_team(call, request);
  const auto next = changed_team(call.state, request);
  if (!next) return call.fail(next.error());
  if (next->state != TeamState::active && !call.request.is_dry_run)
    remove_team_documents(call, *next);
  call.change_document(
      documents::teams.name_of(request.role), team_change_text(request),
      [&state = call.state, request](const DocumentRecord*) -> Result<ChangedDocument> {
        const auto team = changed_team(state, request);
        if (!team) return team.error();
        return ChangedDocument{.value = Bytes(to_json(*team))};
      });
}

}  // namespace

RequestKind handle_with(Handler<wire::ChangeTeamRequest> handler) {
  return handler.needs<needs_for>().performs<change_team>();
}

}  // namespace cluster::operators
