// Decides whether a lack of memory has ended a task. The kernel kills single processes, so a task
// can survive a kill and fail for another reason much later.
#pragma once

#include <string>

#include "agentlib/process/run_files.hpp"

// Call it as soon as the task's result is known. `run` is its run directory.
cluster::agentlib::OutOfMemory memory_cause_of(const cluster::agentlib::ExitRecord& end,
                                               const std::string& run, const std::string& oom_file);
