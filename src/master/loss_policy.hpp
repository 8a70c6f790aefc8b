// Decides when a silent agent may be declared unreachable. Pure.
//
// If most agents fall silent together, the network is a more likely cause than their machines, so
// losses are suspended. Nothing is stored: a new leader sees the same silence, and begins anew.
// Otherwise a share of the agents, such as a rack, is lost at once, and the rest one by one.
#pragma once

#include <cstddef>
#include <deque>

#include "master/options.hpp"

namespace cluster::master {

class LossPolicy {
 public:
  explicit LossPolicy(const MasterOptions& options) : options_(options) {}

  // An agent counts as silent well before its timeout, so that all which were cut off together are
  // counted when the first one is due.
  Duration silent_after() const;
  Duration partition_timeout() const;

  // Call it regularly with the numbers of registered agents.
  struct Census {
    std::size_t responsive = 0;
    std::size_t silent = 0;
  };
  void observe(Time now, Census);
  const Census& census() const { return census_; }

  bool is_suspended(Time now) const;
  // Returns when the suspension ends if nothing changes; `time_never` while no agent responds.
  Time suspended_until() const;
  bool may_lose(Time now) const;
  // An agent with this many tasks is declared unreachable. `may_lose` must be true.
  void on_loss(Time now, std::size_t tasks);

 private:
  bool is_partition() const { return census_.silent >= 2 && census_.silent > census_.responsive; }

  const MasterOptions& options_;
  Census census_;
  Time partition_ends_{};
  std::size_t responsive_max_ = 0;  // During the present partition.
  std::size_t silent_min_ = 0;      // When the grace period was last extended.
  Time grace_ends_ = Time::min();
  Time next_loss_ = Time::min();
  std::deque<Time> recent_losses_;  // Within the partition timeout, oldest first.
  std::size_t agents_before_losses_ = 0;
  bool are_agents_returning_ = false;  // Since the census before the last.
};

}  // namespace cluster::master
