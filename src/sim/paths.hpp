// The paths that the histories of each workload must take. Tests require all of them within some
// hundred seeds, and `cluster sim` names those that its seeds did not take.
#pragma once

#include "sim/coverage.hpp"
#include "sim/log_run.hpp"

namespace cluster::sim {

Paths rare_paths(WorkloadKind);
Paths harder_paths(WorkloadKind);  // Only histories from `harder_seeds` on take these.

}  // namespace cluster::sim
