// Options and messages that several commands about tasks share.
#pragma once

#include <string>
#include <vector>

#include "cli.hpp"
#include "cluster/client/tasks.hpp"

namespace cluster::app {

// Adds the argument that names a task. `more` ends its help.
void add_task_name(CliCommand, std::string& task, const std::string& more);
void add_container(CliCommand, std::string& container);
void add_task_removal(CliCommand tasks);  // `cluster tasks remove`, in kill.cpp.

// Converts the value of `--since` or `--until`. 0 gives no time.
WallTime time_ago(Duration);

void complain_of_agents(const std::vector<SkippedAgent>&);

}  // namespace cluster::app
