// Converts the rows of tasks into public records. cluster/client/listings.hpp shows those.
#pragma once

#include "cluster/client/tasks.hpp"
#include "wire/task_messages.hpp"

namespace cluster::operators {

TaskInfo info_of(const wire::TaskRow&);
TaskDescription description_of(const wire::TaskAnswer&);

}  // namespace cluster::operators
