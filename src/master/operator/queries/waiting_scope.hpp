// Decides whose waiting tasks a view explains, which costs the node thread time. Pure.
#pragma once

#include <cstddef>
#include <set>
#include <string>

#include "api/wire/admin_body.hpp"
#include "master/state/access_control.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::operators {

inline constexpr std::size_t waiting_rows_max = 10'000;

struct WaitingScope {
  void add(const wire::AdminBody& query, const registry::CallerRights&, const ClusterState&);
  void add_name(const std::string& name);
  bool empty() const { return !has_others && names.empty(); }

  std::set<std::string> names{};  // These jobs, services and tasks come first.
  bool has_others = false;
};

}  // namespace cluster::operators
