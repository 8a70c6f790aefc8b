// A task without an image has no root directory of its own, so its volumes are in its sandbox.
#pragma once

#include <string>

#include "cluster/task_settings.hpp"

namespace cluster::jobfile {

// For such a task, rewrites the targets "data" and "./data" to the stored form "/data". Returns a
// problem if a target was absolute, because nothing is mounted at that path. Only callers that read
// a user's text report it.
std::string resolve_volume_targets(TaskSettings&);
// Returns the settings with the targets that a user would write.
TaskSettings with_written_targets(TaskSettings);

}  // namespace cluster::jobfile
