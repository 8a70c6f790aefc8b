#include "adapters/scheduler_api/team_rules.hpp"

#include <algorithm>

#include "adapters/mesos/ids.hpp"
#include "base/task/framework_names.hpp"
#include "master/state/access_control.hpp"
#include "master/state/framework_teams.hpp"
#include "schema/mesos/cluster.pb.h"

namespace cluster::gateway {

Bytes with_principal(const Bytes& info, const std::string& principal) {
  mesos::FrameworkInfo framework;
  framework.ParsePartialFromArray(info.data(), static_cast<int>(info.size()));
  framework.set_principal(principal);
  return Bytes(framework.SerializePartialAsString());
}

std::string first_role_of(const ClusterState& state, const Caller& caller, const FrameworkId& id,
                          const std::vector<std::string>& wanted) {
  // A later role may tell the team where "*" does not.
  const auto decisive = std::ranges::find_if(wanted, [&](const std::string& role) {
    return registry::resolve_framework(state, caller, {id, role}).has_value();
  });
  if (decisive == wanted.end() && !wanted.empty()) return wanted.front();
  std::string first = wanted.empty() ? "*" : *decisive;
  const auto resolved = registry::resolve_framework(state, caller, {id, first});
  const FrameworkRecord* known = resolved ? state.find(resolved->id) : nullptr;
  if (known == nullptr) return first;

  const auto has = [](const std::vector<std::string>& roles, const std::string& role) {
    return std::ranges::count(roles, role) > 0;
  };
  const std::vector<std::string> further = further_roles_of(state, known->id);
  if (has(further, "*")) return known->role;
  const auto implied = registry::resolve_framework(state, caller, {known->id, "*"});
  const bool is_implied =
      implied && implied->role == known->role && has(wanted, "*") && !has(wanted, known->role);
  return is_implied || has(further, known->role) ? "*" : known->role;
}

std::vector<std::string> further_roles_of(const ClusterState& state, const FrameworkId& whole) {
  std::vector<std::string> names;
  const std::string prefix = mesos::role_framework_prefix(whole.value());
  for (auto at = state.frameworks().lower_bound(FrameworkId(prefix));
       at != state.frameworks().end() && at->first.value().starts_with(prefix); ++at) {
    if (at->second.state != FrameworkRecord::State::removed)
      names.push_back(mesos::to_mesos_id(at->first.value().substr(prefix.size())));
  }
  return names;
}

bool ignores_framework_user(const ClusterState& state, const Caller& caller,
                            const FrameworkId& id) {
  if (registry::confines_framework(state, caller, id)) return true;
  return !project_of_framework(id.value()).empty() &&
         !registry::AccessControl(state).rights_of(caller).allows_some(Right::run_as);
}

}  // namespace cluster::gateway
