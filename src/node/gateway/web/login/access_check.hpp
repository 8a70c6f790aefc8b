// Says whether somebody may do something, for the page about permissions:
//
//   GET access?right=kill&job=web-1&principal=bob
#pragma once

#include <string>

#include "cluster/result.hpp"
#include "master/state/cluster_state.hpp"
#include "node/gateway/web/call.hpp"

namespace cluster::gateway {

// Without a principal, the question is about the caller. Questions about others need the right
// `permissions`.
Result<std::string> check_access(const WebCall&, const ClusterState&);

}  // namespace cluster::gateway
