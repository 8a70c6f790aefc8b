// Finds the device files of this machine that a task's `devices` name.
#pragma once

#include <string>
#include <vector>

#include "base/task/device_setting.hpp"
#include "cluster/result.hpp"

namespace cluster::agentlib {

// Returns an entry for each device, with the symlinks in its source resolved. A directory stands
// for all devices below it. Fails with `not_found` if a setting names none.
Result<std::vector<DeviceSetting>> find_devices(const std::vector<std::string>& settings);

}  // namespace cluster::agentlib
