// Measures how long a node thread is unavailable: another thread posts a call to it every
// millisecond, as a heartbeat would arrive.
#pragma once

#include <algorithm>
#include <chrono>
#include <ctime>
#include <thread>

#include "runtime/host.hpp"

namespace bench {

struct Pause {
  double wall_ms = 0;  // The longest wait of a call, which includes the time of other processes.
  double cpu_ms = 0;   // The most processor time that the node thread used between two calls.

  void add(const Pause& other) {
    wall_ms = std::max(wall_ms, other.wall_ms);
    cpu_ms = std::max(cpu_ms, other.cpu_ms);
  }
};

// Returns the longest pause while `work` runs.
Pause longest_pause(cluster::runtime::Host& host, const auto& work) {
  const auto used_ms = [&host] {
    timespec used{};
    cluster::runtime::run_on_node(host, [&] { ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used); });
    return static_cast<double>(used.tv_sec) * 1e3 + static_cast<double>(used.tv_nsec) / 1e6;
  };
  Pause longest;
  double before = used_ms();
  std::jthread probe([&](const std::stop_token& stop) {
    for (bool is_last = false; !is_last;) {
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
      is_last = stop.stop_requested();
      const auto posted = std::chrono::steady_clock::now();
      const double used = used_ms();
      const std::chrono::duration<double, std::milli> waited =
          std::chrono::steady_clock::now() - posted;
      longest.add({waited.count(), used - before});
      before = used;
    }
  });
  work();
  probe.request_stop();
  probe.join();
  return longest;
}

}  // namespace bench
