// Finds an agent's GPUs, and connects them with their CDI specifications.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "agentlib/cdi/cdi_container.hpp"
#include "agentlib/extensions/gpu_pool.hpp"
#include "cluster/agent.hpp"
#include "cluster/logger.hpp"

namespace cluster::agentlib {

// Asks `find_gpus`, or else NVIDIA's driver, or else CDI.
std::shared_ptr<GpuPool> make_gpu_pool(const AgentOptions&, Logger);

// The files are read at each launch, because an update of the driver replaces them.
GpuEditsFinder make_gpu_edits_finder(std::shared_ptr<GpuPool>,
                                     std::vector<std::string> cdi_directories);

// NVIDIA's libraries create missing device files on first use, which they cannot do in a container.
// This does it in the same way, with nvidia-modprobe. Returns true if the file then exists. `root`
// is the machine's root directory.
bool ensure_nvidia_device(const std::string& file, const std::string& root = {});

}  // namespace cluster::agentlib
