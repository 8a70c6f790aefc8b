// Runs the steps of TLS handshakes a few milliseconds at a time. When thousands of peers connect at
// once, as after a failover, the thread must still serve its open sessions and send heartbeats.
//
// Handshakes that have begun go first, and then the newest of the highest priority. If the oldest
// went first, each peer would give up before its last step, and none would ever be connected.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <utility>

#include "cluster/types.hpp"
#include "runtime/net/tls/handshake_priority.hpp"

namespace cluster::net {

class HandshakeQueue {
 public:
  static constexpr Duration turn_max = std::chrono::milliseconds(5);
  // After this time, a dialer is about to give up. A deferrable step then runs first, to tell it.
  static constexpr Duration late_after = std::chrono::milliseconds(1500);
  // Any older step runs first. Its session has timed out, so that only frees its memory.
  static constexpr Duration age_max = std::chrono::seconds(10);
  // One in so many handshakes goes to each priority in turn, so that none starves.
  static constexpr std::size_t fair_interval = 8;

  using FirstStep = std::function<void(bool is_late)>;
  void add(Time now, HandshakePriority, FirstStep);
  void add_continuation(std::function<void()> step) { continuations_.push_back(std::move(step)); }
  void defer_until(Time until) { deferred_until_ = until; }  // Applies to deferrable first steps.
  bool empty() const;

  void run_turn(const std::function<Time()>& clock);

 private:
  struct Waiting {
    Time since;
    FirstStep step;
  };
  // These return false if they have found no step to run.
  bool run_expired(Time now);
  bool run_continuation();
  bool run_newest(Time now);

  std::deque<std::function<void()>> continuations_;
  std::array<std::deque<Waiting>, 4> waiting_;  // By priority, oldest first.
  std::size_t begun_ = 0;
  Time deferred_until_ = Time::min();
};

}  // namespace cluster::net
