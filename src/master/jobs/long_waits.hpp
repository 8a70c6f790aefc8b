// Finds the stages whose tasks have long found no agent. A batch that makes progress has none,
// however long its queue is. Each call examines a limited number of the waiting jobs. Pure.
#pragma once

#include <map>
#include <vector>

#include "master/jobs/instances.hpp"

namespace cluster::jobs {

class LongWaits {
 public:
  static constexpr std::chrono::minutes threshold{5};
  static constexpr std::chrono::seconds interval{15};  // The time between calls of `take`.

  // Returns one stage for each job that has begun to wait for too long.
  std::vector<StageKey> take(const JobInstances&, Time now);

 private:
  struct Wait {
    Time since{};
    std::size_t left = 0;  // See `StageProgress`.
    bool is_taken = false;
  };

  std::map<JobQueueKey, Wait> waits_;
  JobQueueKey examined_;  // The next call continues after this job.
};

}  // namespace cluster::jobs
