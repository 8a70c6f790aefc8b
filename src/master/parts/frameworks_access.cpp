// The rights that frameworks need: to subscribe, and for the settings of their tasks.
#include <utility>

#include "api/model/caller.hpp"
#include "api/model/host_privileges.hpp"
#include "master/parts/access.hpp"
#include "master/parts/frameworks.hpp"
#include "master/parts/sessions.hpp"
#include "master/parts/validation.hpp"
#include "master/state/access_control.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/framework_teams.hpp"
#include "master/state/host_policy.hpp"
#include "master/state/privileged_inputs.hpp"

namespace cluster::master {
namespace {

WallTime end_of_token(const ClusterState& state, const std::string& token) {
  const auto parts = registry::parse_token(token);
  const TokenRecord* record = parts ? state.tokens().get(std::string(parts->id)) : nullptr;
  return record == nullptr ? WallTime::max() : record->expires_at;
}

bool is_evident_owner(const ClusterState& state, const Caller& shown) {
  return !registry::AccessControl(state).has_grants() && !needs_verification(shown);
}

}  // namespace

void Frameworks::on(Timestamp at, SessionId id, const wire::Subscribe& sent, Effects& effects) {
  Caller shown = parts_.sessions.find(id)->peer.caller;
  if (!sent.token.empty()) shown.token = sent.token;
  wire::Subscribe call = sent;
  auto caller = admit_to_team(at, shown, call);
  if (std::string problem = problem_of(call); !problem.empty()) {
    return end_session(at, id, Errc::invalid_argument, std::move(problem), effects);
  }
  if (caller) return subscribe(at, id, call, std::move(shown), *std::move(caller), effects);
  const Error& error = caller.error();
  if (error.code == Errc::permission)
    parts_.refusals.record(at, shown, "subscribe framework " + call.name, error.context, effects);
  end_session(at, id, error.code, error.context, effects);
}

Result<Caller> Frameworks::identified(Timestamp at, const Caller& shown) const {
  if (is_evident_owner(parts_.state, shown)) return shown;
  return identify(parts_.state, parts_.options, shown, at.wall);
}

Result<Caller> Frameworks::admit_to_team(Timestamp at, const Caller& shown,
                                         wire::Subscribe& call) const {
  auto caller = identified(at, shown);
  if (!caller) return caller;
  auto resolved = registry::resolve_framework(parts_.state, *caller, {call.framework, call.role});
  if (!resolved) return std::move(resolved).error();
  call.framework = resolved->id;
  call.role = resolved->role;
  return admit(at, shown, call.framework, call.role);
}

Result<Caller> Frameworks::admit(Timestamp at, const Caller& shown, const FrameworkId& id,
                                 const std::string& role) const {
  if (is_evident_owner(parts_.state, shown)) return shown;
  auto caller = identify(parts_.state, parts_.options, shown, at.wall);
  if (!caller || caller->is_trusted) return caller;
  if (id == jobs_framework()) {
    return Error{Errc::permission, "framework " + id.value() + " belongs to the masters"};
  }
  std::string refusal = registry::refusal_of_framework(parts_.state, *caller, {id, role});
  if (refusal.empty()) return caller;
  return Error{Errc::permission, std::move(refusal)};
}

void Frameworks::set_caller(Framework& link, Caller shown, Caller caller) const {
  link.token_ends = end_of_token(parts_.state, shown.token);
  link.shown = std::move(shown);
  link.caller = std::move(caller);
}

bool Frameworks::lacks_host_right(const FrameworkId& id) const {
  const ClusterState& state = parts_.state;
  return id != jobs_framework() && registry::is_shared_cluster(state) &&
         !registry::AccessControl(state).allows(caller_of(id), Right::host,
                                                registry::object_of(state, id));
}

std::string Frameworks::refusal_of_launch(const FrameworkId& id,
                                          const TaskSettings& settings) const {
  const auto needs = registry::needs_of(settings, registry::object_of(parts_.state, id));
  const registry::AccessControl access(parts_.state);
  for (const registry::AccessNeed& need : needs) {
    const bool is_project_secret = need.right == Right::secrets && !need.object.job.empty();
    const AccessObject object =
        is_project_secret ? registry::object_of_secret(parts_.state.tables(), need.object.job)
                          : need.object;
    std::string refusal = access.refusal(caller_of(id), need.right, object);
    if (!refusal.empty()) return refusal;
  }
  if (!lacks_host_right(id)) return "";
  // An executor that is not stored yet has just passed this check itself.
  const TaskKey executor{id, TaskId(settings.executor)};
  const auto privileges = parts_.state.find(executor) != nullptr
                              ? registry::host_privileges_of_task(parts_.state, executor)
                              : host_privileges_of(settings);
  if (privileges.empty()) {
    const auto of_mounts = registry::host_needs_of_mounts(parts_.state, caller_of(id), settings);
    return access.denial(caller_of(id), of_mounts).text;
  }
  return host_privileges_text(privileges) +
         access.refusal(caller_of(id), Right::host, registry::object_of(parts_.state, id));
}

void Frameworks::check_rights(Timestamp at, Effects& effects) {
  struct Refused {
    SessionId session;
    std::string framework;
    Caller caller;
    std::string why;
  };
  std::vector<Refused> refused;
  for (auto& [id, link] : frameworks_) {
    if (!link.session) continue;
    auto caller = admit(at, link.shown, id, link.role);
    if (caller) {
      set_caller(link, std::move(link.shown), *std::move(caller));
    } else {
      refused.push_back({link.session, id.value(), link.caller, caller.error().context});
    }
  }
  for (Refused& one : refused) {
    parts_.refusals.record(at, one.caller, "keep framework " + one.framework, one.why, effects);
    end_session(at, one.session, Errc::permission, std::move(one.why), effects);
  }
}

}  // namespace cluster::master
