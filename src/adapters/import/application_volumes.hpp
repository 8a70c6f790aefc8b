// Gives the volumes of an imported application the behaviour that they have on one machine.
#pragma once

#include <vector>

#include "api/model/image_volumes.hpp"
#include "cluster/job_spec.hpp"

namespace cluster::importing {

// Puts jobs that share persistent volumes, also through other jobs, into one co-location group, and
// orders mounts so that none hides another.
void colocate_volume_users(const std::vector<JobSpec*>&);

// The same for Compose, where all jobs with volumes and without placement rules form one group, so
// that any of them can begin to share a volume later.
void place_with_volumes(const std::vector<JobSpec*>&);

}  // namespace cluster::importing
