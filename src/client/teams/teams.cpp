// `ProjectApi::create_team`. Every step can be repeated, and the quota precedes the grants, so an
// interrupted call never leaves members without a limit.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>
#include <variant>

#include "api/model/group_names.hpp"
#include "api/model/project.hpp"
#include "api/pki/token.hpp"
#include "api/rules/quota_names.hpp"
#include "api/wire/access_messages.hpp"
#include "api/wire/team_messages.hpp"
#include "base/reasons/sentences.hpp"
#include "client/steps/on_thread.hpp"

namespace cluster::calls {
namespace {

std::string problem_of_team(const std::string& name, const TeamOptions& team) {
  if (name == default_project) return "a team needs a project of its own; choose another name";
  if (team.role == "*") return "a team needs a role of its own; leave the role out";
  for (const std::string& member : team.members) {
    if (!pki::is_user_name(member) && !member.starts_with("group:") &&
        member.find('@') == std::string::npos) {
      return fmt::format(
          "'{}' cannot be a member; write a user's name of letters, digits, '.', '-' or '_', an "
          "email address, or group:NAME",
          member);
    }
    const GrantRecord grant{.principal = operators::stored_principal(member),
                            .rights = team.rights};
    if (std::string problem = problem_of(grant); !problem.empty()) return problem;
  }
  return problem_of_project_name(name);
}

Result<void> check_team_founder(const Client& client) {
  const auto check = client.access_api().check("permissions").get();
  if (!check) return check.error();
  if (!check->is_allowed) return reasons::denial_error(check->reason);
  if (check->is_enforced) return {};
  return Error{Errc::failed,
               "this cluster is insecure, so nothing would limit a team; start its masters and "
               "agents with certificates"};
}

// Only a caller who names its role gets a team that was removed, or has lost its project.
Result<std::string> choose_team_role(const Call& call, const std::string& name,
                                     const std::string& asked) {
  const auto found = call.ask<wire::TeamRows>(wire::GetTeams{.name = name}).get();
  if (!found) return found.error();
  if (found->rows.empty() || found->rows.front().name != name)
    return asked.empty() ? found->free_role : asked;
  const wire::TeamRow& team = found->rows.front();
  const bool has_project = std::ranges::any_of(team.projects, [&](const ProjectInfo& one) {
    return one.name == name && one.state != ProjectState::removed &&
           one.state != ProjectState::removing;
  });
  const bool is_active = team.state == TeamState::active;
  if (is_active && (has_project || asked == team.role)) return asked.empty() ? team.role : asked;
  if (team.state == TeamState::removed && asked == team.role) {
    const wire::ChangeTeamRequest restore{
        .name = name, .role = asked, .action = wire::TeamAction::restore};
    const auto restored = call.change<void>(restore, {}).get();
    return restored ? Result<std::string>(asked) : restored.error();
  }
  const bool can_return = is_active || team.state == TeamState::removed;
  return Error{
      Errc::already_exists,
      fmt::format("team {0} {1}; `cluster teams remove {0} --volumes` deletes its data and frees "
                  "the name{2}",
                  name,
                  is_active    ? "has lost its project, but still has its members and its history"
                  : can_return ? "was removed, and keeps its data"
                               : "is not completely removed",
                  can_return ? ", and `--role " + team.role + "` continues that team" : "")};
}

Result<void> store_team_record(const Call& call, const ProjectInfo& project,
                               const TeamOptions& team) {
  wire::ChangeTeamRequest request{.name = project.name, .role = project.role};
  auto stored = call.change<void>(request, {}).get();
  if (!stored || !team.outranks_others.has_value()) return stored;
  request.action = wire::TeamAction::change;
  request.outranks_others = *team.outranks_others;
  return call.change<void>(request, {}).get();
}

bool sets_team_quota(const TeamOptions& team) {
  return team.limit || team.guarantee || team.class_max;
}

// A misspelled resource must not leave a team without a limit. If a list cannot be read, only the
// leader checks the names.
Result<void> check_team_resources(const Client& client, const std::string& role,
                                  const TeamOptions& team) {
  bool is_certain = true;
  const auto known = [&] {
    const auto agents = client.agent_api().list().get();
    const auto present = client.role_api().get(role).get();
    std::map<std::string, Scalar> names;
    is_certain = agents && (present || present.error().code == Errc::not_found);
    if (!is_certain) return names;
    if (present) {
      names = present->limit;
      names.insert(present->guarantee.begin(), present->guarantee.end());
    }
    for (const AgentInfo& agent : *agents) {
      for (const auto& [name, value] : agent.total.values()) {
        if (std::holds_alternative<Scalar>(value)) names.try_emplace(name);
      }
    }
    return names;
  };
  for (const auto& amounts : {team.limit, team.guarantee}) {
    std::string problem = amounts ? operators::problem_of_quota_names(*amounts, {}, known) : "";
    if (is_certain && !problem.empty()) return Error{Errc::invalid_argument, std::move(problem)};
  }
  return {};
}

Result<ProjectInfo> provide_team_project(const Client& client, const std::string& name,
                                         const std::string& role, const TeamOptions& team) {
  ProjectOptions settings{.role = role};
  settings.default_resources = team.default_resources;
  auto created = client.project_api().create(name, settings).get();
  if (created || created.error().code != Errc::already_exists) return created;
  auto project = client.project_api().get(name).get();
  if (!project) return project;
  if (project->state != ProjectState::active) return created;
  if (!team.role.empty() && team.role != project->role) {
    return Error{Errc::conflict, fmt::format("project {} belongs to role {}, not to {}", name,
                                             project->role, team.role)};
  }
  if (team.role.empty() && !project->team.empty() && project->team != name) {
    return Error{Errc::conflict, fmt::format("project {} belongs to team {}; choose another name, "
                                             "or add `--role {}` to use it with that role's quota",
                                             name, project->team, project->role)};
  }
  if (project->role == "*" && sets_team_quota(team)) {
    return Error{Errc::conflict,
                 "project " + name +
                     " has no role of its own, so it cannot have a quota; choose another name"};
  }
  if (team.default_resources.empty()) return project;
  return client.project_api().change(name, {.default_resources = team.default_resources}).get();
}

// An invitation carries no rights, so a member whose grant is removed cannot regain it by a login.
Result<void> invite_team(const Client& client, const std::string& name, const TeamOptions& team,
                         WallTime now, std::vector<TeamMember>& members) {
  const auto known = client.authority_api().list_identities().get();
  if (!known) return known.error().code == Errc::not_found ? Result<void>() : known.error();
  const auto grants = client.access_api().list_grants().get();
  if (!grants) return grants.error();
  for (TeamMember& member : members) {
    // A list of members must neither readmit a revoked user nor hand out somebody's other rights.
    const auto is_known = [&](const IdentityInfo& one) {
      return one.kind == IdentityKind::user && one.name == member.name &&
             (one.is_revoked || one.expires_at > now);
    };
    const auto reaches_further = [&](const GrantRecord& one) {
      return one.principal == member.name && !is_in_project(name, one.job);
    };
    if (!pki::is_user_name(member.name) || std::ranges::any_of(*known, is_known) ||
        std::ranges::any_of(*grants, reaches_further))
      continue;
    const JoinTokenOptions settings{.kind = IdentityKind::user,
                                    .user = member.name,
                                    .lifetime = team.lifetime,
                                    .addresses = team.addresses};
    const auto token = client.authority_api().create_join_token(settings).get();
    if (!token) return token.error();
    member.invitation = token->token;
  }
  return {};
}

Result<TeamInfo> set_up_team(const Call& call, const Client& client, const std::string& name,
                             const TeamOptions& team) {
  if (std::string problem = problem_of_team(name, team); !problem.empty())
    return Error{Errc::invalid_argument, std::move(problem)};
  if (auto checked = check_team_founder(client); !checked) return checked.error();
  const auto role = choose_team_role(call, name, team.role);
  if (!role) return role.error();
  if (auto checked = check_team_resources(client, *role, team); !checked) return checked.error();
  const auto project = provide_team_project(client, name, *role, team);
  if (!project) return project.error();
  const auto incomplete = [&](const Error& error) {
    return Error{error.code,
                 error.context + "; team " + name + " is incomplete until you create it again",
                 Outcome::maybe, error.reason};
  };
  if (project->role != "*" || team.outranks_others.has_value()) {
    if (const auto stored = store_team_record(call, *project, team); !stored)
      return incomplete(stored.error());
  }
  if (sets_team_quota(team)) {
    const QuotaChange quota{.guarantee = team.guarantee,
                            .limit = team.limit,
                            .class_max = team.class_max,
                            .keep_others = true};
    if (const auto set = client.role_api().set_quota(project->role, quota).get(); !set)
      return incomplete(set.error());
  }
  TeamInfo info{.project = name, .role = project->role};
  for (const std::string& member : team.members) {
    if (std::ranges::count(info.members, member, &TeamMember::name) > 0) continue;
    if (const auto ended = call.ended()) return incomplete(*ended);
    const auto granted = client.with_project(name).access_api().grant(member, team.rights).get();
    if (!granted) return incomplete(granted.error());
    info.members.push_back({.name = member});
  }
  const auto invited = invite_team(client, name, team, call.host().wall_now(), info.members);
  if (!invited) return incomplete(invited.error());
  return info;
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<TeamInfo> Client::ProjectApi::create_team(std::string name, TeamOptions settings) const {
  if (settings.rights.empty()) settings.rights = {"developer"};
  return calls::start_on_thread(
      client_, calls::set_up_team,
      ClientAccess::borrow(client_, client_.options_.cancel).with(client_.options_),
      std::move(name), std::move(settings));
}

}  // namespace cluster
