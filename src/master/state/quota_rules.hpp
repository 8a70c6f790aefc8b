// A task that requests no cpus or no memory is neither counted nor limited, so it would bypass the
// limit of its role. Such tasks get default resources, or are refused. Pure.
#pragma once

#include <string>
#include <string_view>

#include "master/state/cluster_state.hpp"

namespace cluster::registry {

// These return an error message for such tasks, or "".
std::string problem_of_quota(const ClusterState&, std::string_view role, const Resources&);
std::string problem_of_quota(const ClusterState&, const JobSpec&);
// Refuses a job because of such a problem, or one of its class or priority.
Error role_limit_error(const JobSpec&, std::string problem);

// Gives the tasks that request no cpus or no memory the default of their project, or else a part
// of their role's limit. Their roles must be assigned. A second call changes nothing.
void assign_default_resources(JobSpec&, const ClusterState&);

// True if the role or one around it has a limit for memory, which `mem_burst` would bypass.
bool has_memory_limit(const ClusterState&, std::string_view role);
// True if `mem_max` lets a task use memory that such a limit would not count.
bool bypasses_memory_limit(const ClusterState&, std::string_view role, const TaskSettings&,
                           const Resources&);

}  // namespace cluster::registry
