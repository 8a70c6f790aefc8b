// Runs the steps of TLS handshakes a few milliseconds at a time. When thousands of peers connect at
// once, as after a failover, the thread must still serve its open sessions and send heartbeats.
//
// Handshakes that have begun go first, and then the newest. In any other order, each peer would
// give up before its last step, and no handshake would ever be completed.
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
  void add_continuation(std::function<void()> step) { continuations_.push_back(std::move(step)); }
  bool empty() const { return steps_.empty() && continuations_.empty(); }

  void run_turn(const std::function<Time()>& clock) {
    const Time begun = clock();
    for (Time now = begun; !empty() && now < begun + turn_max; now = clock()) take_next(now)();
  }

 private:
  std::function<void()> take_next(Time now) {
    std::function<void()> step;
    if (continuations_.empty()) {
      const auto next = steps_.front().first + age_max <= now ? steps_.begin() : steps_.end() - 1;
      step = std::move(next->second);
      steps_.erase(next);
    } else {
      step = std::move(continuations_.front());
      continuations_.pop_front();
    }
    return step;
  }

  std::deque<std::function<void()>> continuations_;
  std::deque<std::pair<Time, std::function<void()>>> steps_;
};

}  // namespace cluster::net
