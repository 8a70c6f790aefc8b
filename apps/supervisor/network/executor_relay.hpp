// Runs the relay of an executor (agentlib/executor/relay_files.hpp), if the run directory orders
// one. It is a child of the supervisor, so its address outlasts the agent and ends with the task.
// Both functions return what went wrong, or nothing.
#pragma once

#include <sys/types.h>

#include <string>

#include "agentlib/process/run_files.hpp"

// For a task with a network of its own, in which `process` is.
std::string start_relay_inside(pid_t process, const std::string& run_directory);

// For any other task. It writes the relay's address into the order's environment. Other programs
// can reach that address, so the relay accepts only those that descend from this process.
std::string start_relay_on_machine(cluster::agentlib::LaunchOrder&,
                                   const std::string& run_directory);
