// Builds the denials of `AccessControl`. Each says what the caller can change, then the narrowest
// grant that would help, and reads the same for a hidden object as for one that does not exist.
#include <string>
#include <vector>

#include "api/model/caller.hpp"
#include "api/rules/access_needs.hpp"
#include "base/reasons/reasons.hpp"
#include "cluster/project_names.hpp"
#include "master/state/access_control.hpp"
#include "master/state/task_callers.hpp"
#include "master/state/teams.hpp"

namespace cluster::registry {
namespace {

reasons::Statement denial_of(const Caller& caller, Right right) {
  return (caller.name.empty() ? "without a login, nobody has " : caller.name + " lacks ") +
         reasons::missing_right(to_string(right));
}

// Says why a grant gives much more than the request needs; empty if it does not.
std::string danger_of_grant(Right right, bool has_scope) {
  if (right == Right::host) return "gives control of every agent's machine";
  if (right == Right::permissions) return "can grant every other right";
  if (right == Right::members) return "controls the masters and their data";
  if (right == Right::agents && !has_scope) return "reaches the volumes and secrets of all teams";
  return {};
}

std::string grant_advice(const Caller& caller, Right right, const std::string& options) {
  const bool is_cluster_wide =
      right == Right::keys || right == Right::members || right == Right::permissions;
  const std::string danger = danger_of_grant(right, !options.empty());
  std::string warning = danger.empty() ? "" : ", but it " + danger + ", and so amounts to admin";
  if (right == Right::keys) warning = ", but it covers the keys of all teams";
  if (right == Right::view && options.empty())
    warning = ", but it shows the jobs and variables of all teams";
  return "; an admin can give it" + warning + ": cluster rights grant " +
         (caller.name.empty() ? "NAME" : caller.name) + " " + std::string(to_string(right)) +
         (is_cluster_wide ? "" : options);
}

// Returns the options of `cluster rights grant` that cover a role and a job.
std::string scope_options(const std::string& role, const std::string& job) {
  const auto word = [](const std::string& text) {
    return text.ends_with('*') ? "'" + text + "'" : text;
  };
  if (!project_of_name(job).empty()) return " --project " + std::string(project_of_name(job));
  if (!role.empty() && role != "*") return " --role " + word(role);
  if (job.empty() || job == "*") return "";
  // A generated id ends with 8 or 16 random digits, which differ at the next attempt.
  const std::size_t dash = job.find_last_not_of("0123456789abcdef");
  const bool is_generated =
      dash != job.npos && job[dash] == '-' && (job.size() - dash == 9 || job.size() - dash == 17);
  return " --job " + word(is_generated ? job.substr(0, dash + 1) + "*" : job);
}

// Helps a caller who may only have forgotten `--project` or `--role`.
std::string scope_hint(const GrantRecord& grant, Right right, const AccessObject& shown) {
  const std::string project(project_of_name(grant.job));
  if (!project.empty()) {
    if (unqualified_name(grant.job) != "*" || is_in_project(project, shown.job)) return {};
    return ", but has it in project " + project + ", which `--project " + project + "` selects";
  }
  if (grant.role.empty() || !grant.job.empty()) return {};
  const std::string hint = ", but has it for role " + grant.role;
  if (right == Right::secrets && !shown.is_job)
    return hint + ", whose secrets begin with " + grant.role + "/";
  if (right != Right::run || !project_of_name(shown.job).empty()) return hint;
  return hint + "; a new job needs `--role " + grant.role + "`, or role = \"" + grant.role +
         "\" in its file";
}

// A grant outside the teams has no quota.
std::string membership_advice(const ClusterState& state, const Caller& caller, Right right) {
  if (state.grants().empty())
    return "; the only admins are the users admin and local, and a master's account (--socket)";
  if (caller.name.empty() || is_agent(caller) || !rights_named("developer").has(right) ||
      !personal_grants(state.tables(), caller.name, caller.groups).empty() || !has_teams(state))
    return {};
  return "; you are in no team, so first ask an admin for `cluster teams create TEAM --member " +
         caller.name + "`";
}

}  // namespace

reasons::Statement AccessControl::denial(const Caller& caller, Right right,
                                         const AccessObject& object) const {
  if (allows(caller, right, object)) return {};
  return denial_of_need(caller, {right, object});
}

reasons::Statement AccessControl::denial(const Caller& caller,
                                         const std::vector<AccessNeed>& needs) const {
  for (const AccessNeed& need : needs) {
    if (!allows(caller, need.right, need.object)) return need.cause + denial_of_need(caller, need);
  }
  return {};
}

reasons::Statement AccessControl::denial_of_need(const Caller& caller,
                                                 const AccessNeed& need) const {
  const Right right = need.right;
  const AccessObject& object = need.object;
  if (caller.workload) return denial_of_task(state_, caller, right, object);
  AccessObject shown = object;
  if (object.is_job && !allows(caller, Right::view, object)) shown.role.clear();
  std::string text;
  if (!shown.role.empty()) text += " for role " + shown.role;
  if (!shown.job.empty()) text += (shown.role.empty() ? " for job " : " and job ") + shown.job;
  if (!shown.user.empty()) text += " as user " + shown.user;
  const bool may_lack_scope = shown.is_job ? shown.role.empty() || shown.role == "*"
                                           : right == Right::secrets && !shown.role.empty();
  if (may_lack_scope && !caller.name.empty()) {
    const CallerRights rights = rights_of(caller);
    for (const CallerRights::Part& part : rights.parts_) {
      const std::string hint = part.rights.has(right) ? scope_hint(part.grant, right, shown) : "";
      text += hint;
      if (!hint.empty()) break;
    }
  }
  text += membership_advice(state_, caller, right);
  if (!need.advice.empty()) text += "; " + need.advice;
  if (need.advice.empty() &&
      (right == Right::agents || right == Right::members || right == Right::permissions))
    text += "; ask an admin to do this";
  if (right == Right::run_as)
    text += "; the default user and the users inside an image need no right";
  // A caller who creates something for a whole role must also see the result.
  const bool is_role = !shown.role.empty() && shown.role != "*" && shown.job.empty();
  const char* also =
      right == Right::run && is_role && !allows(caller, Right::view, object) ? " view" : "";
  const std::string user = shown.user.empty() ? "" : " --user " + shown.user;
  return denial_of(caller, right)
             .with("role", shown.role)
             .with("job", shown.job)
             .with("user", shown.user) +
         text + grant_advice(caller, right, also + scope_options(shown.role, shown.job) + user);
}

reasons::Statement AccessControl::denial_without_object(const Caller& caller, Right right) const {
  if (caller.workload) return denial_of_task(state_, caller, right, {});
  const CallerRights rights = rights_of(caller);
  std::string options = right == Right::agents ? "" : " --project PROJECT";
  if (right != Right::agents && rights.parts_.size() == 1 && !rights.allows_some(right)) {
    const GrantRecord& only = rights.parts_.front().grant;
    if (std::string own = scope_options(only.role, only.job); !own.empty()) options = own;
  }
  return denial_of(caller, right) + membership_advice(state_, caller, right) +
         grant_advice(caller, right, options);
}

std::string AccessControl::refusal(const Caller& caller, Right right,
                                   const AccessObject& object) const {
  return denial(caller, right, object).text;
}

std::string AccessControl::refusal_without_object(const Caller& caller, Right right) const {
  return denial_without_object(caller, right).text;
}

}  // namespace cluster::registry
