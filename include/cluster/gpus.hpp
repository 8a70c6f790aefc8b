// Finds the machine's GPUs, for programs that choose an agent's resources themselves.
#pragma once

#include "cluster/agent_extensions.hpp"

namespace cluster {

// Returns the GPUs that an agent with default options finds: those of NVIDIA's driver, or else
// those of the CDI specifications. It only reads files.
Gpus detect_gpus();

}  // namespace cluster
