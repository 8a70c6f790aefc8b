// Shows a container its own cgroups at /sys/fs/cgroup, where runtimes look for their limits.
#pragma once

#include <vector>

#include "agentlib/container/plan.hpp"
#include "agentlib/limits/cgroup_place.hpp"

namespace cluster::agentlib {

inline constexpr const char* cgroup_view_path = "/sys/fs/cgroup";

// Adds a cgroup namespace, and read-only mounts of those of the machine's hierarchies that limit
// tasks. Call it after /sys has been added.
void add_cgroup_view(ContainerPlan& plan, const std::vector<CgroupPlace>& places);

}  // namespace cluster::agentlib
