// Lengthens the election timeout while leaders are slow. Pure.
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
  // No quorum has promised in time. From the second such candidacy without a new term on, each
  // doubles the time of the next.
  void on_failed_candidacy() { failures_ = std::min(failures_ + 1, doublings_max + 1); }
  Duration candidacy_extension() const { return base_ * ((1 << std::max(failures_ - 1, 0)) - 1); }

  void expect_heartbeat(Time at) { heartbeat_due_at_ = at; }  // `time_never`: none is due.
  void on_heartbeat(Time now) {
    if (now > heartbeat_due_at_) on_delay(now, now - heartbeat_due_at_);
  }
  // The leader was late, but lives. A delay beyond the longest timeout was an outage, not overload.
  void on_delay(Time now, Duration delay) {
    if (delay < base_ / 2 || delay > timeout_max()) return;
    on_trouble(now);
    longest_delay_ = std::max(longest_delay_, delay);
  }

  void on_new_term(Time now) {
    on_trouble(now);
    if (was_silent_ && !is_gone_) silent_terms_ = std::min(silent_terms_ + 1, doublings_max + 1);
    was_silent_ = is_gone_ = false;
    failures_ = 0;
    heartbeat_due_at_ = time_never;
  }

  // A single silent leader is an ordinary failure, and changes nothing.
  Duration timeout(Time now) const {
    if (is_stable(now)) return base_;
    const Duration doubled = base_ * (1 << std::max(silent_terms_ - 1, 0));
    return std::clamp(longest_delay_ * delay_factor, doubled, timeout_max());
  }

 private:
  static constexpr int doublings_max = 3;
  static constexpr int delay_factor = 4;
  static constexpr int stable_timeouts = 200;

  Duration timeout_max() const { return base_ * (1 << doublings_max); }
  bool is_stable(Time now) const { return troubled_at_ + base_ * stable_timeouts <= now; }
  void on_trouble(Time now) {
    if (is_stable(now)) {
      silent_terms_ = 0;
      longest_delay_ = {};
    }
    troubled_at_ = now;
  }

  Duration base_;
  Time troubled_at_ = Time::min();  // When the term began, or its leader was last late.
  Time heartbeat_due_at_ = time_never;
  Duration longest_delay_{};
  int silent_terms_ = 0;
  int failures_ = 0;
  bool was_silent_ = false;
  bool is_gone_ = false;
};

}  // namespace cluster::replog
