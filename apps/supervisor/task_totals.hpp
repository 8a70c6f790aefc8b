// Measures what a task has used in its whole run.
#pragma once

#include "agentlib/process/run_files.hpp"

// Call it after all processes of the task were reaped, and before its cgroups are removed.
void add_task_totals(const cluster::agentlib::LaunchOrder&, cluster::agentlib::ExitRecord&);
