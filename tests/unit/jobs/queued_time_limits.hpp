// `TimeLimits` with the queue that the controller host gives it in a master.
#pragma once

#include <string>
#include <vector>

#include "master/jobs/time_limits.hpp"

namespace cluster::jobs {

class QueuedTimeLimits {
 public:
  explicit QueuedTimeLimits(const ClusterState& state) : limits_(state, keys_) {}

  void on(const std::vector<ClusterEvent>& events) { limits_.on(events); }
  std::vector<FailJob> take_due(master::Timestamp at) {
    std::vector<FailJob> due;
    keys_.run_due(at, [&](const std::string& key) {
      if (const auto command = limits_.reconcile(key, at.wall)) due.push_back(*command);
    });
    return due;
  }

 private:
  master::KeyQueue keys_;
  TimeLimits limits_;
};

}  // namespace cluster::jobs
