// The agent's own estimator: what tasks were given and have not used in the last minutes. Pure.
#pragma once

#include <map>
#include <vector>

#include "api/model/task_key.hpp"
#include "cluster/usage.hpp"

namespace cluster::agentlib {

class UnusedResources {
 public:
  static constexpr std::chrono::milliseconds window = std::chrono::minutes(10);

  // A task shows its needs only after `age_min`.
  explicit UnusedResources(Duration age_min = std::chrono::minutes(1)) : age_min_(age_min) {}

  // Takes the current usage of the ordinary tasks. Returns `cpus` and `mem`.
  Resources estimate(const std::vector<TaskUsage>& tasks);

 private:
  struct Peak {
    double cpus = 0;
    std::uint64_t bytes = 0;
  };
  struct Task {
    WallTime since{};
    WallTime at{};
    Duration cpu{};
    WallTime half_began{};  // The window has two halves, so that old peaks are forgotten.
    Peak half{};
    Peak half_before{};
  };
  Duration age_min_;
  std::map<TaskKey, Task> tasks_;
};

// Returns true if the difference is worth telling the masters.
bool differs_much(const Resources& offered, const Resources& estimate);

}  // namespace cluster::agentlib
