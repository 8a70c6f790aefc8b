// Gives the tasks of services the image digests that their versions pin (api/model/image_pins.hpp).
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "api/model/image_pins.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::jobs {

class PinnedImages {
 public:
  // `features` are those of the task's agent; null: they are unknown.
  void apply(const ClusterState&, const JobSpec&, const std::vector<AgentFeature>* features,
             TaskSpec&);

 private:
  struct Known {
    std::uint64_t revision = 0;  // That of the service's document.
    ImagePins pins{};
  };
  std::map<JobId, Known> known_;
};

}  // namespace cluster::jobs
