// Compares the event history with the committed entries: whatever fails, it counts each lost,
// preempted or failed task and each lost agent, and every killed task has a cause.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "master/state/cluster_state.hpp"

namespace cluster::sim {

class HistoryRules {
 public:
  // Returns what an entry violates, as a sentence; empty: nothing. `state` includes the entry, and
  // no later one.
  std::string problem_of(const std::vector<ClusterEvent>&, const ClusterState& state);

 private:
  std::uint64_t count_late_failures(const std::vector<ClusterEvent>&, const ClusterState&);
  std::string problem_of_counts(const ClusterState&);

  std::map<std::string, std::uint64_t> expected_;  // By kind.
  std::set<TaskKey> launched_;                     // Since the state has events.
  std::set<TaskKey> unexplained_;  // Lost with their agents, also before the state had events.
  bool may_have_evicted_ = false;
};

}  // namespace cluster::sim
