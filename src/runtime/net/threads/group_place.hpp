// Chooses where groups are made durable: on the disk thread or, while the disk is fast, on the node
// thread itself. Two switches between threads cost more than a fast sync, but a slow sync would
// keep the node thread from its peers. The calls of a state are placed by the same rule.
//
// Pure; used on one thread at a time.
#pragma once

#include <algorithm>
#include <cstdint>

#include "cluster/types.hpp"

namespace cluster::net {

class GroupPlace {
 public:
  explicit GroupPlace(Duration fast = fast_max) : fast_(fast) {}

  bool is_inline() const { return credit_ >= needed_; }

  // Reports how long a group took, on whichever thread it was written. After a slow group, all
  // groups go to the disk thread until several were fast. Few are enough if a busy processor
  // explains the delay, but more and more are needed if the disk stalls repeatedly. Every disk has
  // a few groups that are only a little slow; moving for each of them would cost more than they do.
  void took(Duration time) {
    if (time <= fast_) {
      fast_since_stall_ += 1;
      if (fast_since_stall_ >= forgive_after) needed_ = needed_min;
      credit_ = std::min(credit_ + 1, needed_ + 2 * outlier_cost);
    } else if (time <= outlier_max) {
      credit_ -= std::min(credit_, outlier_cost);
    } else {
      if (is_inline() && time >= stall_min) needed_ = std::min(needed_ * 4, needed_max);
      credit_ = fast_since_stall_ = 0;
    }
  }

  static constexpr Duration fast_max = std::chrono::milliseconds(1);
  static constexpr Duration outlier_max = std::chrono::milliseconds(3);
  static constexpr std::uint64_t outlier_cost = 4;
  static constexpr Duration stall_min = std::chrono::milliseconds(20);
  static constexpr std::uint64_t needed_min = 16;
  static constexpr std::uint64_t needed_max = 1024;
  static constexpr std::uint64_t forgive_after = 4 * needed_max;

 private:
  Duration fast_;
  std::uint64_t credit_ = 0;
  std::uint64_t fast_since_stall_ = 0;
  std::uint64_t needed_ = needed_min;
};

}  // namespace cluster::net
