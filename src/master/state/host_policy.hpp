// Says whether host privileges need the right `host`, and which stored tasks have them.
#pragma once

#include <string>
#include <vector>

#include "master/state/cluster_state.hpp"

namespace cluster::registry {

// The right is enforced while this document exists.
inline constexpr const char* host_policy_document = "settings/host-privileges";
inline constexpr const char* host_policy_value = "{}";

// `tables` are those of a state or of a view.
template <class Tables>
bool enforces_host_privileges(const Tables& tables) {
  return tables.documents.get(std::string(host_policy_document)) != nullptr;
}

// Returns the host privileges of a task, or of its executor. An unknown task counts as unconfined.
std::vector<std::string> host_privileges_of_task(const ClusterState&, const TaskKey&);

// True if the version that serves, or one that may replace it, is confined.
bool is_confined_service(const ClusterState&, const std::string& name);

}  // namespace cluster::registry
