// A task without an image has no root directory of its own, so its volumes are in its sandbox.
#pragma once

#include <string>
#include <vector>

#include "cluster/task_settings.hpp"

namespace cluster::jobfile {

// For such a task, rewrites the targets "data" and "./data" to the stored form "/data". Returns a
// warning for each absolute target, because nothing is mounted at that path.
std::vector<std::string> resolve_volume_targets(TaskSettings&);

}  // namespace cluster::jobfile
