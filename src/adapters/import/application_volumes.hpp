// Gives the volumes of an imported application the behaviour that they have on one machine.
#pragma once

#include <string>
#include <vector>

#include "cluster/job_spec.hpp"

namespace cluster::importing {

// Returns the name of the persistent volume that a service mounts at `target` without naming it.
std::string anonymous_volume(const std::string& service, const std::string& target);

// Puts jobs that share persistent volumes, also through other jobs, into one co-location group, and
// orders mounts so that none hides another.
void colocate_volume_users(const std::vector<JobSpec*>&);

// The same for Compose, where all jobs with volumes and without placement rules form one group, so
// that any of them can begin to share a volume later. Well-known databases get the anonymous volume
// that their images declare.
void place_with_volumes(const std::vector<JobSpec*>&);

}  // namespace cluster::importing
