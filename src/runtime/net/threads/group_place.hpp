// Chooses where groups are made durable: on the disk thread or, while the disk is fast, on the node
// thread itself. Two switches between threads cost more than a fast sync, but a slow sync would
// keep the node thread from its peers.
//
// Pure; used on one thread at a time.
#pragma once

#include <algorithm>
#include <cstdint>

#include "cluster/types.hpp"

namespace cluster::net {

class GroupPlace {
 public:
  bool is_inline() const { return fast_in_row_ >= needed_; }

  // Reports how long a group took, on whichever thread it was written. After a slow group, all
  // groups go to the disk thread until several in a row were fast. Few are enough if a busy
  // processor explains the delay, but more and more are needed if the disk stalls repeatedly.
  void took(Duration time) {
    if (time <= fast_max) {
      fast_in_row_ += 1;
      if (fast_in_row_ >= forgive_after) needed_ = needed_min;
      return;
    }
    if (is_inline() && time >= stall_min) needed_ = std::min(needed_ * 4, needed_max);
    fast_in_row_ = 0;
  }

  static constexpr Duration fast_max = std::chrono::milliseconds(1);
  static constexpr Duration stall_min = std::chrono::milliseconds(20);
  static constexpr std::uint64_t needed_min = 16;
  static constexpr std::uint64_t needed_max = 1024;
  static constexpr std::uint64_t forgive_after = 4 * needed_max;

 private:
  std::uint64_t fast_in_row_ = 0;
  std::uint64_t needed_ = needed_min;
};

}  // namespace cluster::net
