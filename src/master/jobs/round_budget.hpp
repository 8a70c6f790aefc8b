// Decides when a round of placement must end, because its thread also keeps the leadership. Pure.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>

#include "cluster/types.hpp"

namespace cluster::jobs {

class RoundBudget {
 public:
  explicit RoundBudget(Time begun) : begun_(begun) {}

  bool has_time(Time now, std::size_t launches) {
    const Duration limit = launches >= launches_of_full_round ? full_round_max : round_max;
    if (launches == 0) return now < begun_ + limit;
    // Launches get as much time as their preparation has taken. Otherwise a slow leader of a large
    // cluster would place only one task in each round.
    prepared_ = std::min(prepared_, now);
    return now < std::max(begun_ + limit, prepared_ + std::min(prepared_ - begun_, limit));
  }

 private:
  static constexpr Duration round_max = std::chrono::milliseconds(25);
  // A round that has placed so many tasks ends sooner, because proposing them takes time, too.
  static constexpr std::size_t launches_of_full_round = 500;
  static constexpr Duration full_round_max = std::chrono::milliseconds(15);

  Time begun_;
  Time prepared_ = time_never;
};

}  // namespace cluster::jobs
