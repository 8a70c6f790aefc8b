// Finds the identity that a task has with the setting `identity`
// (docs/operations/workload-identity.md).
//
// Most programs need only `Client::connect(runtime, {})`, which calls this.
#pragma once

#include <string>
#include <vector>

#include "cluster/result.hpp"
#include "cluster/tls.hpp"
#include "cluster/types.hpp"

namespace cluster {

struct WorkloadIdentity {
  std::vector<Endpoint> masters{};  // It may be one Unix socket, at which the agent forwards.
  Security security{};
  std::string token_file{};  // The agent replaces it before the token expires.
  std::string project{};     // It is empty for the default project.
};

// Fails with `not_found` if this process is not in such a task.
Result<WorkloadIdentity> find_workload_identity();

}  // namespace cluster
