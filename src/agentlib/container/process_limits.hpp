// Resolves a task's `limits` for setrlimit(2).
#pragma once

#include <vector>

#include "agentlib/container/plan.hpp"
#include "cluster/result.hpp"
#include "cluster/task_settings.hpp"

namespace cluster::agentlib {

// Fails with `invalid_argument` if a limit is unknown, or higher than this agent can set it.
// Without root, such a limit is lowered instead for tasks with `own_system_files`.
Result<std::vector<ResourceLimit>> resolve_process_limits(const TaskSettings& settings);

}  // namespace cluster::agentlib
