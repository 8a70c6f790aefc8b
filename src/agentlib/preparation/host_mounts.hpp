// Checks the source of a `host` mount against the paths that tasks may mount.
#pragma once

#include <string>
#include <vector>

#include "base/files/host_paths.hpp"

namespace cluster::agentlib {

// Returns the source of a `host` mount without symlinks, after creating it if the mount says so.
Result<std::string> find_host_mount(const VolumeMount&, const std::vector<std::string>& host_paths,
                                    const std::string& directory, const HostPathUser& user);

}  // namespace cluster::agentlib
