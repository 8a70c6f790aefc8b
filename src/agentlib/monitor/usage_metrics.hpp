// The usage of tasks in the agent's metrics. docs/reference/metrics.md lists the names, which stay.
#pragma once

#include <vector>

#include "cluster/metrics.hpp"
#include "cluster/usage.hpp"

namespace cluster::agentlib {

// Each value has the labels `framework`, `job` (empty for tasks without one) and `task`.
Metrics usage_metrics(const std::vector<TaskUsage>& tasks);

}  // namespace cluster::agentlib
