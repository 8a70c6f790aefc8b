// Limits periodic work whose cost grows with the cluster to a twentieth of the time.
#pragma once

#include <algorithm>
#include <chrono>

namespace cluster::proxy {

class Throttle {
 public:
  // Calls `work` unless the last call was too recent. It pauses for five seconds at most.
  template <class Work>
  void run(Work work) {
    const Clock::time_point begin = Clock::now();
    if (begin < next_) return;
    work();
    next_ = begin + std::min<Clock::duration>(20 * (Clock::now() - begin), std::chrono::seconds(5));
  }

 private:
  using Clock = std::chrono::steady_clock;
  Clock::time_point next_{};
};

}  // namespace cluster::proxy
