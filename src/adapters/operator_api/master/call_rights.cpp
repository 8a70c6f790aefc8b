#include "adapters/operator_api/master/call_rights.hpp"

#include "adapters/mesos/ids.hpp"
#include "base/task/spec_rules.hpp"
#include "master/state/framework_teams.hpp"

namespace cluster::gateway {

std::string refusal_of_metrics(const ClusterState& state, const registry::CallerRights& rights) {
  return registry::AccessControl(state).refusal(rights.caller(), Right::view, {});
}

std::string refusal_of_change(const ClusterState& state, const registry::CallerRights& rights,
                              const mesos::master::Call& call) {
  using Type = mesos::master::Call;
  const registry::AccessControl access(state);
  const Caller& caller = rights.caller();
  const Right right = call.type() == Type::TEARDOWN ? Right::framework : Right::agents;
  if (!rights.allows_some(right)) return access.refusal_without_object(caller, right);
  const auto of_quota = [&](const std::string& role) {
    return access.refusal(caller, right, {.role = std::string(rules::role_around(role))});
  };
  switch (call.type()) {
    case Type::SET_QUOTA: return of_quota(call.set_quota().quota_request().role());
    case Type::REMOVE_QUOTA: return of_quota(call.remove_quota().role());
    case Type::UPDATE_QUOTA:
      for (const mesos::QuotaConfig& quota : call.update_quota().quota_configs()) {
        if (std::string why = of_quota(quota.role()); !why.empty()) return why;
      }
      return {};
    case Type::TEARDOWN:
    case Type::RESERVE_RESOURCES:
    case Type::UNRESERVE_RESOURCES:
    case Type::CREATE_VOLUMES:
    case Type::DESTROY_VOLUMES:
    case Type::GROW_VOLUME:
    case Type::SHRINK_VOLUME: return {};
    default: return access.refusal(caller, right, {});
  }
}

mesos::master::Call with_callers_framework(const ClusterState& state,
                                           const registry::CallerRights& rights,
                                           mesos::master::Call call) {
  if (!call.has_teardown()) return call;
  mesos::FrameworkID& id = *call.mutable_teardown()->mutable_framework_id();
  const auto own = registry::resolve_framework(
      state, rights.caller(), {FrameworkId(mesos::to_cluster_id(id.value())), "*"});
  if (own && state.find(own->id) != nullptr) id.set_value(mesos::to_mesos_id(own->id.value()));
  return call;
}

}  // namespace cluster::gateway
