// Fails batches and stages that take longer than their job file allows. Pure.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "master/effects.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::jobs {

// Returns when a task of the stage that begins now ends at the latest; none if it has no limit.
std::optional<WallTime> latest_end(const JobRecord&, std::size_t stage, WallTime now);

class TimeLimits {
 public:
  // `registry` must outlive this object.
  explicit TimeLimits(const ClusterState& registry);

  void on(const std::vector<ClusterEvent>&);  // After each applied entry.

  // Returns the commands that are due. They are returned again after a while if they have no
  // effect.
  std::vector<FailJob> take_due(master::Timestamp);
  Time deadline(master::Timestamp) const;

 private:
  struct Limit {
    WallTime at{};
    FailJob command;
  };
  std::optional<Limit> next_limit(const JobRecord&) const;
  void look(const JobId&);
  void set(const JobId&, WallTime);

  const ClusterState& registry_;
  std::map<JobId, WallTime> times_;  // Only jobs with limits are here.
  std::set<std::pair<WallTime, JobId>> order_;
};

}  // namespace cluster::jobs
