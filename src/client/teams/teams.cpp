// `Client::create_team`. Every step can be repeated, and the quota precedes the grants, so an
// interrupted call never leaves members without a limit.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "api/model/group_names.hpp"
#include "api/model/project.hpp"
#include "api/pki/token.hpp"
#include "api/wire/access_messages.hpp"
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
  const auto check = client.check_permission("permissions").get();
  if (!check) return check.error();
  if (!check->is_allowed) return reasons::denial_error(check->reason);
  if (check->is_enforced) return {};
  return Error{Errc::failed,
               "permissions are off, so nothing would limit a team; first run `cluster rights "
               "grant YOUR-NAME admin`"};
}

Result<ProjectInfo> provide_team_project(const Client& client, const std::string& name,
                                         const TeamOptions& team) {
  ProjectOptions settings{.role = team.role.empty() ? name : team.role};
  settings.default_resources = team.default_resources;
  auto created = client.create_project(name, settings).get();
  if (created || created.error().code != Errc::already_exists) return created;
  auto project = client.project(name).get();
  if (!project) return project;
  if (project->state != ProjectState::active) return created;
  if (!team.role.empty() && team.role != project->role) {
    return Error{Errc::conflict, fmt::format("project {} belongs to role {}, not to {}", name,
                                             project->role, team.role)};
  }
  if (project->role == "*" && (team.limit || team.guarantee)) {
    return Error{Errc::conflict,
                 "project " + name +
                     " has no role of its own, so it cannot have a quota; choose another name"};
  }
  if (team.default_resources.empty()) return project;
  return client.change_project(name, {.default_resources = team.default_resources}).get();
}

// An invitation carries no rights, so a member whose grant is removed cannot regain it by a login.
Result<void> invite_team(const Client& client, const std::string& name, const TeamOptions& team,
                         WallTime now, std::vector<TeamMember>& members) {
  const auto known = client.identities().get();
  if (!known) return known.error().code == Errc::not_found ? Result<void>() : known.error();
  const auto grants = client.grants().get();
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
    const auto token = client.create_join_token(settings).get();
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
  const auto project = provide_team_project(client, name, team);
  if (!project) return project.error();
  const auto incomplete = [&](const Error& error) {
    return Error{error.code,
                 error.context + "; team " + name + " is incomplete until you create it again",
                 Outcome::maybe, error.reason};
  };
  if (team.limit || team.guarantee) {
    const QuotaChange quota{.guarantee = team.guarantee, .limit = team.limit};
    if (const auto set = client.set_quota(project->role, quota).get(); !set)
      return incomplete(set.error());
  }
  TeamInfo info{.project = name, .role = project->role};
  for (const std::string& member : team.members) {
    if (std::ranges::count(info.members, member, &TeamMember::name) > 0) continue;
    if (const auto ended = call.ended()) return incomplete(*ended);
    const auto granted = client.with_project(name).grant(member, team.rights).get();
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

Op<TeamInfo> Client::create_team(std::string name, TeamOptions settings) const {
  if (settings.rights.empty()) settings.rights = {"developer"};
  return calls::start_on_thread(*this, calls::set_up_team,
                                ClientAccess::borrow(*this, options_.cancel).with(options_),
                                std::move(name), std::move(settings));
}

}  // namespace cluster
