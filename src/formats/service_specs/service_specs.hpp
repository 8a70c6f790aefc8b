// Relates a service's next version to the mounts that earlier releases gave it. A stored spec
// cannot be converted, because its tasks would restart. Pure.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "cluster/job_spec.hpp"

namespace cluster::jobs {

// Adds to `targets`, the paths that get a volume of the image, those at which an earlier release
// has created one. `exists` tells whether the service has the volume of a path.
void keep_earlier_image_mounts(const TaskSettings&,
                               const std::function<bool(const std::string&)>& exists,
                               std::set<std::string>& targets);

// Returns `next` without what the release that converted `old` left out of a Compose file, so that
// both are equal if the file is unchanged.
StageSpec comparable_with(const StageSpec& old, StageSpec next);

}  // namespace cluster::jobs
