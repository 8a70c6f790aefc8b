// Compares the secrets that a task uses with those that are stored.
#pragma once

#include <string>

#include "cluster/task_settings.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::registry {

// Says which secret of the task is not stored, and how to store it; empty if all are.
inline std::string missing_secret(const ClusterState& state, const TaskSettings& settings) {
  for (const SecretUse& use : settings.secrets) {
    if (state.secrets().contains(use.name)) continue;
    return "there is no secret " + use.name + "; an operator can store it with `cluster secrets " +
           "set " + use.name + "`";
  }
  return {};
}

}  // namespace cluster::registry
