// Finds the record of an access token.
#pragma once

#include <string_view>

#include "cluster/result.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::registry {

// Fails with `permission` if the token is not valid. Unlike `AccessControl::identify`, it also
// accepts the code of a login link, which only the exchange for a session may use.
Result<const TokenRecord*> valid_token(const ClusterState&, std::string_view token, WallTime now);

}  // namespace cluster::registry
