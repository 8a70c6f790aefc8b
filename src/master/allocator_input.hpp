// Tells an allocator what the cluster's state says, for the leading master and for plans.
#pragma once

#include <string>
#include <vector>

#include "cluster/allocator.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::master {

// Passes on the weight and the quota of a role.
inline void pass_role(Allocator& allocator, const ClusterState& state, const std::string& name) {
  const RoleRecord* known = state.roles().get(name);
  const RoleRecord role = known == nullptr ? RoleRecord() : *known;
  allocator.set_weight(name, role.weight.to_double());
  allocator.set_quota(name, {.guarantee = role.guarantee, .limit = role.limit});
}

inline std::vector<Allocator::Usage> usage_of(const std::vector<HeldResources>& all) {
  std::vector<Allocator::Usage> used;
  used.reserve(all.size());
  for (const HeldResources& held : all) {
    used.push_back({held.framework, held.resources, held.tasks, held.account});
  }
  return used;
}

}  // namespace cluster::master
