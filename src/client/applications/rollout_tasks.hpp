// Reads from the tasks of a job how its rollout is going.
#pragma once

#include <string>
#include <vector>

#include "cluster/client.hpp"

namespace cluster::calls {

bool is_unready_task(const TaskInfo&);    // It runs, and has not passed its check.
bool is_unhealthy_task(const TaskInfo&);  // It runs, and its check has used up its retries.
// True if an instance was refused repeatedly for its image, program, ports or paths, and no
// instance has started.
bool is_unlaunchable(const std::vector<TaskInfo>&);
bool has_started_task(const std::vector<TaskInfo>&);  // It may have exited since.

// Returns the latest task that has ended by itself, preferring failures.
const TaskInfo* last_ended(const std::vector<TaskInfo>&);
std::string cause_suffix(const TaskInfo&);  // Returns "; MESSAGE" or "".
Bytes last_output(const Client&, const TaskInfo&);

}  // namespace cluster::calls
