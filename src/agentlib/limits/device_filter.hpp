// Refuses devices to the processes of a cgroup.
#pragma once

#include <string>
#include <vector>

#include "cluster/result.hpp"

namespace cluster::agentlib {

enum class DeviceAccess { all, read, write };

// Version 1: `group` is in the hierarchy of the controller "devices".
Result<void> refuse_devices_v1(const std::string& group, const std::vector<std::string>& files,
                               DeviceAccess access = DeviceAccess::all);
// Version 2 has no controller for this: a small program in the kernel decides.
Result<void> refuse_devices_v2(const std::string& group, const std::vector<std::string>& files,
                               DeviceAccess access = DeviceAccess::all);

}  // namespace cluster::agentlib
