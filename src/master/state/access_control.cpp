#include "master/state/access_control.hpp"

#include <algorithm>
#include <utility>

#include "api/model/caller.hpp"
#include "api/model/session_tokens.hpp"
#include "base/bytes/sha256.hpp"
#include "base/reasons/reasons.hpp"
#include "cluster/project_names.hpp"
#include "master/state/task_callers.hpp"
#include "master/state/token_lookup.hpp"

namespace cluster::registry {
namespace {

constexpr std::string_view token_start = "cluster_";
constexpr std::string_view group_start = "group:";

Error token_refusal(std::string why) {
  return reasons::invalid_token.of(std::move(why)).as(Errc::permission);
}

// `pattern` may end in "*". Empty: it matches everything.
bool matches(std::string_view pattern, std::string_view name) {
  if (pattern.empty()) return true;
  if (pattern.ends_with('*')) return name.starts_with(pattern.substr(0, pattern.size() - 1));
  return pattern == name;
}

// A role includes its subroles: "web" matches "web/front".
bool matches_role(std::string_view pattern, std::string_view role) {
  if (matches(pattern, role)) return true;
  return role.starts_with(pattern) && role.substr(pattern.size()).starts_with('/');
}

// True for the number of a version, "3", and for the time of a schedule's run, "20260131T020000Z".
bool is_version_or_run(std::string_view part) {
  const auto is_number = [](std::string_view text) {
    return !text.empty() && text.find_first_not_of("0123456789") == std::string_view::npos;
  };
  const bool is_run = part.size() == 16 && part[8] == 'T' && part[15] == 'Z' &&
                      is_number(part.substr(0, 8)) && is_number(part.substr(9, 6));
  return is_run || is_number(part);
}

// A service includes its versions, and a schedule its runs: "web" matches the job "web.3".
bool matches_job(std::string_view pattern, const AccessObject& object) {
  if (pattern.empty() || pattern == "*") return true;
  // Other patterns concern one project: "web*" does not match "webshop~db".
  if (object.job.empty() || !is_in_project(project_of_name(pattern), object.job)) return false;
  if (project_of_name(pattern) == default_project && !unqualified_name(pattern).empty())
    pattern = unqualified_name(pattern);
  if (matches(pattern, object.job)) return true;
  if (!object.role.empty() && !object.is_job) return false;  // It is a framework.
  const std::string_view job = object.job;
  const std::size_t end = job.rfind('.');
  return end != std::string_view::npos && is_version_or_run(job.substr(end + 1)) &&
         matches(pattern, job.substr(0, end));
}

bool covers(const GrantRecord& grant, Right right, const AccessObject& object) {
  if (!matches_role(grant.role, object.role) || !matches_job(grant.job, object)) return false;
  return right != Right::run_as || grant.users.empty() ||
         std::ranges::find(grant.users, object.user) != grant.users.end();
}

bool has_right(const GrantRecord& grant, Right right) {
  return std::ranges::any_of(
      grant.rights, [&](const std::string& name) { return rights_named(name).has(right); });
}

const std::string& grantee_of(const Caller& caller) {
  return caller.workload ? caller.workload->submitter : caller.name;
}

bool needs_no_grants(const Caller& caller) {
  return caller.workload ? caller.workload->is_of_master : caller.is_trusted;
}

bool has_earlier_owners(const ClusterState& state) {
  return state.has_earlier_permissions() || state.documents().contains(earlier_owners_document);
}

// A request may wait for longer than its task lives.
bool is_ended_task(const ClusterState& state, const Caller& caller) {
  return caller.workload && find_live_task(state, caller.workload->task) == nullptr;
}

// Takes the same time wherever the hashes differ.
bool is_same(const std::array<std::uint8_t, 32>& a, const std::array<std::uint8_t, 32>& b) {
  unsigned difference = 0;
  for (std::size_t i = 0; i < a.size(); ++i) difference |= static_cast<unsigned>(a[i] ^ b[i]);
  return difference == 0;
}

}  // namespace

CallerRights CallerRights::everything() {
  CallerRights rights;
  rights.has_everything_ = true;
  return rights;
}

CallerRights CallerRights::within(std::string project) const {
  CallerRights rights = *this;
  rights.project_ = std::move(project);
  return rights;
}

bool CallerRights::has_same_grants(const CallerRights& other) const {
  return has_everything_ == other.has_everything_ &&
         std::ranges::equal(parts_, other.parts_, {}, &Part::grant, &Part::grant);
}

bool CallerRights::allows(Right right, const AccessObject& object) const {
  if (caller_.workload && !is_in_scope(*caller_.workload, right, object)) return false;
  if (!project_.empty() && (object.job.empty() || !is_in_project(project_, object.job)))
    return false;
  return has_everything_ || std::ranges::any_of(parts_, [&](const Part& part) {
           return part.rights.has(right) && covers(part.grant, right, object);
         });
}

bool CallerRights::allows_some(Right right) const {
  if (caller_.workload && !caller_.workload->rights.has(right)) return false;
  return has_everything_ ||
         std::ranges::any_of(parts_, [&](const Part& part) { return part.rights.has(right); });
}

bool CallerRights::may_allow_jobs(Right right, std::string_view project,
                                  std::string_view role) const {
  return has_everything_ || std::ranges::any_of(parts_, [&](const Part& part) {
           const std::string& jobs = part.grant.job;
           const std::string_view its = project_of_name(jobs);
           return part.rights.has(right) && matches_role(part.grant.role, role) &&
                  (jobs.empty() || jobs == "*" || project == (its == default_project ? "" : its));
         });
}

std::string CallerRights::only_project() const {
  std::string_view only = project_;
  const auto concerns_jobs = [](const Part& part) {
    return std::ranges::any_of(part.grant.rights, [](const std::string& name) {
      return name != "keys" && name != "framework";
    });
  };
  const bool has_jobs = std::ranges::any_of(parts_, concerns_jobs);
  for (const Part& part : parts_) {
    // The key-value store has no projects.
    if (!project_.empty() || part.grant.rights == std::vector<std::string>{"keys"}) continue;
    if (has_jobs && !concerns_jobs(part)) continue;
    const std::string_view project = project_of_name(part.grant.job);
    if (project.empty() || (!only.empty() && only != project)) return {};
    only = project;
  }
  return only == default_project ? std::string() : std::string(only);
}

bool CallerRights::sees_role(const std::string& role) const {
  return allows(Right::view, {.role = role}) || std::ranges::any_of(parts_, [&](const Part& part) {
           const std::string project(project_of_name(part.grant.job));
           return !project.empty() && role == (part.grant.role.empty() ? "*" : part.grant.role) &&
                  allows(Right::view,
                         {.role = role, .job = project + project_separator, .is_job = true});
         });
}

std::optional<TokenParts> parse_token(std::string_view token) {
  if (!token.starts_with(token_start) || is_task_token(token)) return std::nullopt;
  token.remove_prefix(token_start.size());
  const std::size_t end = token.find('_');
  if (end == 0 || end == std::string_view::npos || end + 1 == token.size()) return std::nullopt;
  return TokenParts{.id = token.substr(0, end), .secret = token.substr(end + 1)};
}

std::string make_token(std::string_view id, std::string_view secret) {
  return std::string(token_start).append(id).append("_").append(secret);
}

Result<const TokenRecord*> valid_token(const ClusterState& state, std::string_view text,
                                       WallTime now) {
  const auto parts = parse_token(text);
  if (!parts) return token_refusal("this is no token of a cluster: tokens begin with cluster_");
  const TokenRecord* token = state.tokens().get(std::string(parts->id));
  Sha256 sum;
  sum.add(parts->secret);
  if (token == nullptr || !is_same(token->hash, sum.bytes()))
    return token_refusal("the token is not known: it was removed, or belongs to another cluster");
  if (token->expires_at <= now) return token_refusal("the token " + token->id + " has expired");
  return token;
}

Result<Caller> AccessControl::identify(Caller caller, WallTime now, SecretBox* keys) const {
  if (caller.token.empty() && caller.name == anonymous_peer)
    return Error{Errc::permission, "a client without a certificate needs a token (--token)"};
  if (is_task_token(caller.token)) return identify_task(state_, keys, caller, now);
  if (caller.token.empty()) return caller;
  if (auto user = impersonated_caller(caller)) return *std::move(user);
  const auto found = valid_token(state_, caller.token, now);
  if (!found) return found.error();
  const TokenRecord* token = *found;
  if (token->description == login_link_description)
    return token_refusal("this is the code of a login link, which only logs a browser in");
  return Caller{.name = token->principal,
                .groups = token->groups,
                .from = std::move(caller.from),
                .members = std::move(caller.members)};
}

bool AccessControl::is_owner(const Caller& caller) const {
  if (has_grants()) return false;
  const std::string& name = grantee_of(caller);
  // Only an insecure cluster admits a caller without a name.
  if (name.empty() || is_owner_name(name)) return true;
  return has_earlier_owners(state_) && !is_agent(caller) && name != anonymous_peer;
}

template <class F>
bool AccessControl::any_grant(const Caller& caller, F f) const {
  // The ingresses of an upgraded cluster keep serving.
  if (!has_grants() && is_agent(caller) && has_earlier_owners(state_))
    return f(GrantRecord{.principal = caller.name, .rights = {"ingress"}});
  const auto any_of = [&](const std::string& principal) {
    // The ids of a principal's grants are "alice" and "alice role=web", and no name has a space.
    for (auto at = state_.grants().lower_bound(principal);
         at != state_.grants().end() && at->second.principal == principal; ++at) {
      if (f(at->second)) return true;
    }
    return false;
  };
  if (caller.workload && !caller.workload->own_grant.rights.empty() &&
      f(caller.workload->own_grant))
    return true;
  static const std::string everybody = "*";
  // Nobody gets the rights of a group by being called like one.
  const std::string& name = grantee_of(caller);
  const bool has_name = !name.empty() && !name.starts_with(group_start);
  return (has_name && any_of(name)) || any_of(everybody) ||
         std::ranges::any_of(caller.groups, [&](const std::string& group) {
           return any_of(std::string(group_start) + group);
         });
}

bool AccessControl::concerns(const GrantRecord& grant, const Caller& caller) {
  if (grant.principal == "*") return true;
  if (!grant.principal.starts_with(group_start)) return grant.principal == grantee_of(caller);
  const std::string group = grant.principal.substr(group_start.size());
  return std::ranges::find(caller.groups, group) != caller.groups.end();
}

bool AccessControl::gives(const GrantRecord& grant, Right right, const AccessObject& object) {
  return has_right(grant, right) && covers(grant, right, object);
}

bool AccessControl::allows(const Caller& caller, Right right, const AccessObject& object) const {
  if (caller.workload && !is_in_scope(*caller.workload, right, object)) return false;
  if (is_ended_task(state_, caller)) return false;
  if (needs_no_grants(caller) || is_owner(caller)) return true;
  return any_grant(caller, [&](const GrantRecord& grant) { return gives(grant, right, object); });
}

CallerRights AccessControl::rights_of(const Caller& caller) const {
  CallerRights rights;
  rights.caller_ = caller;
  if (is_ended_task(state_, caller)) return rights;
  rights.has_everything_ = needs_no_grants(caller) || is_owner(caller);
  if (rights.has_everything_) return rights;
  any_grant(caller, [&](const GrantRecord& grant) {
    Rights its;
    for (const std::string& name : grant.rights) its.add(rights_named(name));
    rights.parts_.push_back({.rights = its, .grant = grant});
    return false;
  });
  return rights;
}

}  // namespace cluster::registry
