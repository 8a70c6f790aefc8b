// Applies the exit rule of a task's own command (base/task/exit_rules.hpp). The supervisor applies
// those of the other containers.
#pragma once

#include "agentlib/health/task_policy.hpp"
#include "agentlib/model.hpp"

namespace cluster::agentlib {

// Keeps the start of a run in the row if the task's rule needs it.
void note_run_start(TaskRow&, const TaskPolicy&, WallTime now);

// False if the rule forbids a restart that the task's policy would make.
bool rule_allows_restart(const TaskRow&, const TaskPolicy&, const TaskEnd&, WallTime now);

}  // namespace cluster::agentlib
