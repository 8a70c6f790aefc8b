// Keeps a login provider from giving somebody the name, and so the grants, of a user who has the
// cluster's own credentials. Pure.
#pragma once

#include <string>
#include <string_view>

#include "cluster/result.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::operators {

struct Call;

bool shows_local_user(const TokenRecord&);

// Fails with `permission` if `name` is that of a local user. `allowed` is
// `OidcProvider::local_users`.
Result<void> check_provided_name(const ClusterState&, const std::string& name,
                                 std::string_view allowed);

// Call this before a request makes `name` a local user. Whoever has signed in under that name so
// far would otherwise get the new user's grants.
void end_earlier_sessions(const Call&, const std::string& name);

}  // namespace cluster::operators
