// One simulated history in which all controllers work on the same cluster, while machines, disks
// and the network fail. It finds the faults that lie between two features.
#pragma once

#include "sim/log_run.hpp"

namespace cluster::sim {

LogRunResult run_combined(const LogRunOptions&);

}  // namespace cluster::sim
