// The part that all histories of whole clusters share: it runs the world's events, checks the
// cluster after each one, and makes the result.
#pragma once

#include <cstdint>
#include <string>

#include "sim/log_run.hpp"
#include "sim/tasks/cluster.hpp"
#include "sim/tasks/faults.hpp"

namespace cluster::sim {

class ClusterHistory {
 public:
  ClusterHistory(World& world, Network& network, TaskCluster& cluster, TaskFaults& faults)
      : world_(world), network_(network), cluster_(cluster), faults_(faults) {}

  // Runs events for this time, or until the checker has found a violation.
  void run_for(Duration time) {
    const Time until = world_.now() + time;
    while (!cluster_.checker().violation() && world_.step(until)) {
      cluster_.look();
      faults_.on_step();
      const auto now = static_cast<std::uint64_t>(world_.now().time_since_epoch().count());
      fingerprint_ = (fingerprint_ ^ now ^ (network_.messages() << 40)) * 0x9e3779b97f4a7c15u;
    }
  }

  // `problem` is what the workload found. A violation of the cluster's rules comes before it.
  LogRunResult result(std::uint64_t seed, const std::string& problem, std::uint64_t operations,
                      const Coverage& coverage) const {
    const auto simulated = world_.now().time_since_epoch() / std::chrono::milliseconds(1);
    return {.seed = seed,
            .violation = cluster_.checker().violation().value_or(problem),
            .steps = world_.steps(),
            .messages = network_.messages(),
            .acknowledged = cluster_.checker().ended(),
            .chosen = cluster_.checker().newest().value(),
            .crashes = faults_.crashes(),
            .terms = cluster_.terms(),
            .operations = operations,
            .milliseconds = static_cast<std::uint64_t>(simulated),
            .fingerprint = fingerprint_,
            .coverage = coverage};
  }

 private:
  World& world_;
  Network& network_;
  TaskCluster& cluster_;
  TaskFaults& faults_;
  std::uint64_t fingerprint_ = 0;
};

}  // namespace cluster::sim
