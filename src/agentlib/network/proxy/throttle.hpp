// Limits periodic work whose cost grows with the cluster to a twentieth of a processor.
#pragma once

#include <algorithm>
#include <chrono>
#include <ctime>

namespace cluster::proxy {

class Throttle {
 public:
  // Calls `work` unless the last call was too recent. It pauses for five seconds at most.
  template <class Work>
  void run(Work work) {
    const Clock::time_point begin = Clock::now();
    if (begin < next_) return;
    const Clock::duration before = thread_time();
    work();
    next_ =
        begin + std::min<Clock::duration>(20 * (thread_time() - before), std::chrono::seconds(5));
  }

 private:
  using Clock = std::chrono::steady_clock;

  static Clock::duration thread_time() {
    timespec used{};
    ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
    return std::chrono::seconds(used.tv_sec) + std::chrono::nanoseconds(used.tv_nsec);
  }

  Clock::time_point next_{};
};

}  // namespace cluster::proxy
