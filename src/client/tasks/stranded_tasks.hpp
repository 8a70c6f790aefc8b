// Finds the tasks that nobody can stop, because their agent is unreachable. The masters may count
// them as lost, but their processes outlive an agent that has crashed or is cut off.
#pragma once

#include <string>
#include <vector>

#include "cluster/client.hpp"

namespace cluster::calls {

// Returns those of the client's project. It blocks.
Result<std::vector<TaskInfo>> find_stranded_tasks(const Client&, TaskListOptions = {});
// Returns "web" for a task of the job "shop~web.3".
std::string plain_service_of_task(const TaskInfo&);
// Says that the task may still run, and what to do.
std::string stranded_task_text(const TaskInfo&);

}  // namespace cluster::calls
