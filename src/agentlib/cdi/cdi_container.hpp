// Applies the edits of CDI specifications to the plan of a container with an image.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "agentlib/cdi/cdi_spec.hpp"

namespace cluster::agentlib {

// Returns the edits for the GPUs among a task's `devices`. It blocks, and any thread may call it.
using GpuEditsFinder = std::function<Result<CdiEdits>(const std::vector<std::string>& devices)>;

// The last `volume_count` mounts of the plan stay last, so they can replace the vendor's files.
// `run` is the container's run directory. Fails if the machine lacks a file that the edits name.
Result<void> apply_cdi_edits(CdiEdits, const std::string& run, std::size_t volume_count,
                             ContainerPlan&, std::vector<std::string>& environment);

}  // namespace cluster::agentlib
