// Prints how tasks have failed, with the end of their output.
#pragma once

#include <cstdio>
#include <string>

#include "cluster/client.hpp"

namespace cluster::app {

// Returns `sweep-1f0c9a3b.main.2.1 (input "3") failed 5m ago: exited with code 1`.
std::string failure_heading(const TaskInfo&);

// Prints the `JobApi::failures` of a task, job or service. This only adds to a command's result, so
// it prints nothing if the masters do not list them.
void print_failures(const Client&, const std::string& name, std::FILE* to);

}  // namespace cluster::app
