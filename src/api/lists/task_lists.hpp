// Converts the rows of tasks into public records. cluster/client/listings.hpp shows those.
#pragma once

#include <string>

#include "api/wire/task_messages.hpp"
#include "cluster/client/tasks.hpp"

namespace cluster::operators {

TaskInfo info_of(const wire::TaskRow&);
TaskDescription description_of(const wire::TaskAnswer&);

// Returns one object with the task's row, as in `cluster tasks --json`, and its details.
std::string to_json(const wire::TaskAnswer&);

}  // namespace cluster::operators
