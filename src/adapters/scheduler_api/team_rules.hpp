// Lets a framework that knows nothing of teams run in one. It keeps its own names for its
// principal, role and user, while the masters use those of its caller. Pure.
#pragma once

#include <string>
#include <vector>

#include "api/model/access.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::gateway {

// Returns the encoded FrameworkInfo with this principal.
Bytes with_principal(const Bytes& info, const std::string& principal);

// Returns the framework's name for the role that has the framework's own id. It is "*" also if the
// masters replace that by the role of the caller's team.
std::string first_role_of(const ClusterState&, const Caller&, const FrameworkId&,
                          const std::vector<std::string>& wanted);
// Returns the framework's names for the other roles in which it is registered.
std::vector<std::string> further_roles_of(const ClusterState&, const FrameworkId&);

// True if the framework's tasks run as its team's jobs do, instead of as the user that it names.
bool ignores_framework_user(const ClusterState&, const Caller&, const FrameworkId&);

}  // namespace cluster::gateway
