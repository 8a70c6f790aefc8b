// Lengthens the election timeout while one leader after another falls silent. Pure.
//
// Taking over is the hardest work of a leader. If an overloaded machine needs longer than the
// timeout for it, each successor would be deposed in the same way.
#pragma once

#include <algorithm>

#include "cluster/types.hpp"

namespace cluster::replog {

class ElectionBackoff {
 public:
  explicit ElectionBackoff(Duration election_timeout) : base_(election_timeout) {}

  // This member has given up waiting for its leader or, as the leader, for its quorum.
  void on_silence() { was_silent_ = true; }
  // The leader has died or resigned, so waiting longer would not have helped.
  void on_leader_gone() { is_gone_ = true; }

  void on_new_term(Time now) {
    if (is_stable(now)) silent_terms_ = 0;
    if (was_silent_ && !is_gone_) silent_terms_ = std::min(silent_terms_ + 1, doublings_max + 1);
    was_silent_ = is_gone_ = false;
    term_began_at_ = now;
  }

  // A single silent leader is an ordinary failure, and changes nothing.
  Duration timeout(Time now) const {
    return silent_terms_ < 2 || is_stable(now) ? base_ : base_ * (1 << (silent_terms_ - 1));
  }

 private:
  static constexpr int doublings_max = 3;
  static constexpr int stable_timeouts = 200;

  bool is_stable(Time now) const { return term_began_at_ + base_ * stable_timeouts <= now; }

  Duration base_;
  Time term_began_at_ = Time::min();
  int silent_terms_ = 0;
  bool was_silent_ = false;
  bool is_gone_ = false;
};

}  // namespace cluster::replog
