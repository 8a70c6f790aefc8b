// Gives tasks the image digests that their job, or the version of their service, has pinned
// (api/model/image_pins.hpp).
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "api/model/image_pins.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::jobs {

// `features` are those of the task's agent; null: they are unknown.
void pin_images(const ClusterState&, const JobSpec&, const std::vector<AgentFeature>* features,
                TaskSpec&);

}  // namespace cluster::jobs
