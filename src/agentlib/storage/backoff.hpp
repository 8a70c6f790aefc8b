// Pauses of a worker between its attempts. Each is twice as long as the one before.
#pragma once

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <stop_token>

#include "cluster/types.hpp"

namespace cluster::agentlib {

class Backoff {
 public:
  explicit Backoff(Duration pause_max) : pause_max_(pause_max) {}

  // Returns false as soon as a stop is requested.
  bool wait(const std::stop_token& stop) {
    std::mutex mutex;
    std::unique_lock lock(mutex);
    std::condition_variable_any().wait_for(lock, stop, pause_, [] { return false; });
    pause_ = std::min(2 * pause_, pause_max_);
    return !stop.stop_requested();
  }

 private:
  Duration pause_max_;
  Duration pause_ = std::chrono::milliseconds(100);
};

}  // namespace cluster::agentlib
