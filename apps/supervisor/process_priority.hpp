// Gives this process the priorities of a task's class. Failures are ignored, because the task can
// run without them. The functions allocate nothing, so a child of vfork may call them.
#pragma once

#include "agentlib/process/run_files.hpp"

void set_oom_score(const cluster::agentlib::ProcessPriority& priority);

// Sets the priorities for CPU and IO. Call it after each setsid.
void set_scheduling(const cluster::agentlib::ProcessPriority& priority);
