// Fails batches and stages that take longer than their job file allows. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "master/control/key_queue.hpp"
#include "master/effects.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::jobs {

bool has_time_limits(const JobSpec&);  // For the whole job or a whole stage.

// Returns when a task of the stage that begins now ends at the latest; none if it has no limit.
std::optional<WallTime> latest_end(const JobRecord&, std::size_t stage, WallTime now);

class TimeLimits {
 public:
  // Both must outlive this object. The keys are the ids of unfinished jobs with limits.
  TimeLimits(const ClusterState& registry, master::KeyQueue& keys);

  void on(const std::vector<ClusterEvent>&);  // After each applied entry.

  // Returns the command that is due. It is returned again after a while if it has no effect.
  std::optional<FailJob> reconcile(const std::string& key, WallTime now);

 private:
  struct Limit {
    WallTime at{};
    FailJob command;
  };
  std::optional<Limit> next_limit(const JobRecord&) const;

  const ClusterState& registry_;
  master::KeyQueue& keys_;
};

}  // namespace cluster::jobs
