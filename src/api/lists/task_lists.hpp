// Converts the rows of tasks into public records. cluster/client/listings.hpp shows those.
#pragma once

#include "api/wire/task_messages.hpp"
#include "cluster/client/tasks.hpp"

namespace cluster::operators {

TaskInfo info_of(const wire::TaskRow&);
TaskDescription description_of(const wire::TaskAnswer&);

}  // namespace cluster::operators
