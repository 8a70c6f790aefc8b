// Runs the steps of TLS handshakes a few milliseconds at a time. When thousands of peers connect at
// once, as after a failover, the thread must still serve its open sessions and send heartbeats.
//
// The newest step runs first. In the order of arrival, each peer would give up before its turn, and
// no handshake would ever be completed.
#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <utility>

#include "cluster/types.hpp"

namespace cluster::net {

class HandshakeQueue {
 public:
  static constexpr Duration turn_max = std::chrono::milliseconds(5);
  // An older step runs first. Its session has timed out, so that only frees its memory.
  static constexpr Duration age_max = std::chrono::seconds(10);

  void add(Time now, std::function<void()> step) { steps_.emplace_back(now, std::move(step)); }
  bool empty() const { return steps_.empty(); }

  void run_turn(const std::function<Time()>& clock) {
    const Time begun = clock();
    for (Time now = begun; !steps_.empty() && now < begun + turn_max; now = clock()) {
      const auto next = steps_.front().first + age_max <= now ? steps_.begin() : steps_.end() - 1;
      const std::function<void()> step = std::move(next->second);
      steps_.erase(next);
      step();
    }
  }

 private:
  std::deque<std::pair<Time, std::function<void()>>> steps_;
};

}  // namespace cluster::net
