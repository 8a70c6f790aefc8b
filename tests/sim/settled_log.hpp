// The starting point of scenarios with a simulated log.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sim/log_cluster.hpp"
#include "tests/catch.hpp"

namespace cluster::sim {

// A cluster with a leader and without faults.
struct SettledLog {
  explicit SettledLog(std::size_t size, std::uint64_t seed)
      : SettledLog(LogClusterOptions{.seed = seed, .size = size}) {}
  explicit SettledLog(const LogClusterOptions& options) : cluster(options) {
    cluster.start_all();
    REQUIRE(cluster.step_until(cluster.world().now() + std::chrono::seconds(10),
                               [this] { return cluster.leader() != nullptr; }));
    REQUIRE(cluster.leader() != nullptr);
  }

  LogMember& leader() { return *cluster.leader(); }
  std::vector<LogMember*> followers() {
    std::vector<LogMember*> found;
    for (LogMember& member : cluster.members()) {
      if (&member != cluster.leader()) found.push_back(&member);
    }
    return found;
  }
  void run(Duration duration) { cluster.step_until(cluster.world().now() + duration); }

  // Counts the consecutive appends through this member that succeed within the time.
  std::size_t appends_through(LogMember& member, Duration duration) {
    Time end = cluster.world().now() + duration;
    std::size_t succeeded = 0;
    while (cluster.world().now() < end && !cluster.checker().violation()) {
      auto heard = std::make_shared<std::optional<bool>>();
      cluster.append(member, "s" + std::to_string(++texts), 0,
                     [heard](const Result<Position>& at) { *heard = at.has_value(); });
      cluster.step_until(end, [&] { return heard->has_value(); });
      succeeded += heard->value_or(false) ? 1 : 0;
    }
    return succeeded;
  }

  LogCluster cluster;
  std::uint64_t texts = 0;
};

}  // namespace cluster::sim
