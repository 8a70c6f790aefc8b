// A task that requests no cpus or no memory is neither counted nor limited, so it would bypass the
// limit of its role. These functions return an error message for such tasks, or "". Pure.
#pragma once

#include <string>
#include <string_view>

#include "registry/state/cluster_state.hpp"

namespace cluster::registry {

std::string problem_of_quota(const ClusterState&, std::string_view role, const Resources&);
std::string problem_of_quota(const ClusterState&, const JobSpec&);

}  // namespace cluster::registry
