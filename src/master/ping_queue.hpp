// Spreads the pings of one check over half of their interval. Thousands of them at once, and then
// their responses, would occupy the leader's thread for too long. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <set>
#include <vector>

#include "cluster/types.hpp"
#include "runtime/transport.hpp"

namespace cluster::master {

class PingQueue {
 public:
  static constexpr std::size_t burst_max = 128;

  explicit PingQueue(Duration interval) : interval_(interval) {}

  void add(runtime::SessionId session) { next_.insert(next_.end(), session); }
  Time deadline() const { return left_.empty() && next_.empty() ? time_never : due_at_; }

  // Returns the sessions to ping now. A leader that is late sends more, so no agent gives it up.
  std::vector<runtime::SessionId> take_due(Time now) {
    if (deadline() > now) return {};
    if (left_.empty()) {
      left_.swap(next_);
      pause_ = interval_ / static_cast<Duration::rep>(2 * (left_.size() / burst_max + 1));
      due_at_ = now;
    }
    std::vector<runtime::SessionId> due;
    for (; due_at_ <= now && !left_.empty(); due_at_ += pause_) {
      for (std::size_t count = std::min(burst_max, left_.size()); count > 0; --count)
        due.push_back(left_.extract(left_.begin()).value());
    }
    return due;
  }

 private:
  const Duration interval_;
  std::set<runtime::SessionId> left_;
  std::set<runtime::SessionId> next_;  // These follow when `left_` is empty.
  Duration pause_{};
  Time due_at_ = Time::min();
};

}  // namespace cluster::master
