// One simulated history of a whole cluster, generated from a seed: masters, agents, frameworks and
// jobs under a plan of faults, and then a quiet period in which every task must come to its end.
#pragma once

#include "sim/log_run.hpp"

namespace cluster::sim {

LogRunResult run_tasks(const LogRunOptions&);
// The same for services, which operators change meanwhile, and for volumes (service_run.cpp).
LogRunResult run_services(const LogRunOptions&);

}  // namespace cluster::sim
