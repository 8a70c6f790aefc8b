// Finds the providers of node pools for a master. The provider `local` adds agents to the cluster
// of `up`. They are recorded like its other agents, so `up` and `down` start and stop them too.
#pragma once

#include <memory>
#include <string>

#include "cluster/machine_provider.hpp"

namespace cluster::app {

// Returns null if there is none with this name.
std::shared_ptr<MachineProvider> find_machine_provider(const std::string& master_directory,
                                                       const std::string& name);

}  // namespace cluster::app
