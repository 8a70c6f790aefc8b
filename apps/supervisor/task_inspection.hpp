// Lists and pauses the processes of a task, and lists its changed files. Each function returns an
// exit code, and prints problems to standard error. Each field of their output ends with a NUL.
#pragma once

#include <string>

#include "agentlib/process/run_files.hpp"

// Runs inside the task. Prints the id, parent, user, CPU milliseconds and command of each process.
int list_processes(const cluster::agentlib::LaunchOrder&);
// Needs the machine's mounts. Prints the path and the kind of each change.
int list_file_changes(const cluster::agentlib::LaunchOrder&);
// Runs outside the task.
int suspend_task(const std::string& run, bool is_wanted);
