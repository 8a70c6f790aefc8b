// Keeps a login provider from giving somebody the name, and so the grants, of a user who has the
// cluster's own credentials. Pure.
#pragma once

#include <string>
#include <string_view>

#include "cluster/result.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::gateway {

inline constexpr const char* session_description = "web UI";  // Marks the token of a session.

// Fails with `permission` if `name` is that of a local user. `allowed` is
// `OidcProvider::local_users`.
Result<void> check_provided_name(const ClusterState&, const std::string& name,
                                 std::string_view allowed);

}  // namespace cluster::gateway
