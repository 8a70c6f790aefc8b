// The users who have the cluster's own credentials. Its owners keep their rights when others get
// some, and a login provider cannot give anybody their names, and so their grants. Pure.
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

// Call this before a request gives rights to others. If the caller is an owner without a stored
// grant, it gets one, and so remains an administrator.
void store_owners(const Call&);

}  // namespace cluster::operators
