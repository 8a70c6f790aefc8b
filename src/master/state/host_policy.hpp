// Says whether tasks are confined for lack of the right `host`, and which stored tasks have host
// privileges.
#pragma once

#include <string>
#include <vector>

#include "api/model/access.hpp"
#include "api/model/format.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::registry {

// Before format 13, only clusters with this document required the right.
inline constexpr const char* host_policy_document = "settings/host-privileges";

// True if the cluster can have users without the right `host`. Otherwise only its owner runs tasks.
inline bool is_shared_cluster(const ClusterState& state) {
  return !state.grants().empty() && (state.format() >= format_of_safe_defaults ||
                                     state.documents().contains(host_policy_document));
}
inline bool is_shared_cluster(const ClusterView& view) {
  return view.grants.size() > 0 &&
         (view.format >= format_of_safe_defaults ||
          view.documents.get(std::string(host_policy_document)) != nullptr);
}

// Returns why the caller lacks the right, or "". The tasks of an owner who shares the cluster with
// nobody have no `host`, but may start whatever the owner may.
std::string refusal_of_check(const ClusterState&, const Caller&, Right, const AccessObject&);

// Returns the host privileges of a task, or of its executor. An unknown task counts as unconfined.
std::vector<std::string> host_privileges_of_task(const ClusterState&, const TaskKey&);

// True if the version that serves, or one that may replace it, is confined.
bool is_confined_service(const ClusterState&, const std::string& name);

}  // namespace cluster::registry
