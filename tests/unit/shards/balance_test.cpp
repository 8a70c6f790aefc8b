// Tests how hosts spread the leaders of their logs.
#include <array>

#include "tests/unit/shards/simulated_hosts.hpp"

using namespace cluster;
using namespace cluster::shard_test;

namespace {

constexpr std::uint64_t balanced_logs = 30;
using LeaderCounts = std::array<int, 3>;

void found_many(SimulatedHosts& hosts) {
  for (std::uint64_t log = 1; log <= balanced_logs; ++log) hosts.found({1, 2, 3}, LogId(log));
}

LeaderCounts leader_counts(SimulatedHosts& hosts) {
  LeaderCounts counts{};
  for (std::uint64_t log = 1; log <= balanced_logs; ++log) {
    counts.at(hosts.log(1, LogId(log)).leadership().leader.value() - 1) += 1;
  }
  return counts;
}

double sum_of_metric(SimulatedHosts& hosts, const std::string& name) {
  double sum = 0;
  for (std::uint64_t log = 1; log <= balanced_logs; ++log) {
    for (const Metric& metric : hosts.log(1, LogId(log)).metrics()) {
      if (metric.name == name) sum += static_cast<double>(metric.value);
    }
  }
  return sum;
}

}  // namespace

TEST_CASE("leaders spread evenly, also after a restart, and then the logs rest", "[shards]") {
  SimulatedHosts hosts(GENERATE(Content::entries, Content::memory));
  found_many(hosts);
  hosts.sim().run_for(20s);
  CHECK(leader_counts(hosts) == LeaderCounts{10, 10, 10});

  hosts.sim().crash(2);
  hosts.sim().run_for(20s);
  CHECK(leader_counts(hosts) == LeaderCounts{15, 15, 0});
  hosts.sim().restart(2);
  hosts.sim().run_for(20s);
  CHECK(leader_counts(hosts) == LeaderCounts{10, 10, 10});

  hosts.found({1, 2, 3}, LogId(99));  // Now the counts cannot be equal.
  const double rests = sum_of_metric(hosts, "cluster_log_rests_total");
  hosts.sim().run_for(30s);
  CHECK(sum_of_metric(hosts, "cluster_log_rests_total") == rests);
  CHECK(sum_of_metric(hosts, "cluster_log_resting") == balanced_logs);
}

TEST_CASE("a host that does not balance gets no leaders", "[shards]") {
  SimulatedHosts hosts(Content::entries, {.nodes = 3}, 2);
  found_many(hosts);

  hosts.sim().run_for(20s);

  CHECK(leader_counts(hosts) == LeaderCounts{15, 0, 15});
}

TEST_CASE("a log without a state keeps its leader while it is in use", "[shards]") {
  SimulatedHosts hosts(Content::entries, {.nodes = 3}, 2);
  found_many(hosts);

  for (int round = 0; round < 25; ++round) {
    for (std::uint64_t log = 1; log <= balanced_logs; ++log) {
      static_cast<void>(hosts.log(2, LogId(log)).append(Bytes(ByteView("x"))));
    }
    hosts.sim().run_for(200ms);
  }

  CHECK(leader_counts(hosts) == LeaderCounts{30, 0, 0});
}

TEST_CASE("balancing keeps writers and chosen leaders", "[shards]") {
  const std::string how = GENERATE("start_writer", "current_writer", "transfer", "confirm");
  CAPTURE(how);
  SimulatedHosts hosts(Content::entries);
  testing::Cluster& sim = hosts.sim();

  for (std::uint64_t id = 1; id <= balanced_logs; ++id) {
    hosts.found({1, 2, 3}, LogId(id));
    Log& first = hosts.log(1, LogId(id));
    Log& second = hosts.log(2, LogId(id));
    must(sim.wait(second.catch_up()));
    if (how == "start_writer") must(sim.wait(first.start_writer()));
    if (how == "current_writer") must(first.current_writer());
    if (how == "transfer") must(sim.wait(first.transfer_leadership(NodeId(3))));
    if (how == "confirm") must(sim.wait(second.transfer_leadership(NodeId(1))));
  }
  sim.run_for(10s);

  CHECK(leader_counts(hosts)[how == "transfer" ? 2 : 0] == balanced_logs);
}
