// A task that requests no cpus or no memory is neither counted nor limited, so it would bypass the
// limit of its role. These functions return an error message for such tasks, or "". Pure.
#pragma once

#include <string>
#include <string_view>

#include "registry/state/cluster_state.hpp"

namespace cluster::registry {

std::string problem_of_quota(const ClusterState&, std::string_view role, const Resources&);
std::string problem_of_quota(const ClusterState&, const JobSpec&);

// True if the role or one around it has a limit for memory, which `mem_burst` would bypass.
bool has_memory_limit(const ClusterState&, std::string_view role);

}  // namespace cluster::registry
