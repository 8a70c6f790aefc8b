// Tests that sessions do not keep a hosted log awake.
#include "tests/unit/shards/simulated_hosts.hpp"

using namespace cluster;
using namespace cluster::shard_test;

namespace {

double sum_over_replicas(SimulatedHosts& hosts, const std::string& name) {
  double sum = 0;
  for (std::size_t id = 1; id <= 3; ++id) {
    for (const Metric& metric : hosts.log(id).metrics()) {
      if (metric.name == name) sum += static_cast<double>(metric.value);
    }
  }
  return sum;
}

}  // namespace

TEST_CASE("a hosted log becomes quiescent after proposals, and wakes for the next", "[shards]") {
  SimulatedHosts hosts(GENERATE(Content::memory, Content::disk), {.nodes = 3});
  hosts.found({1, 2, 3});
  for (std::size_t id = 1; id <= 3; ++id) hosts.write(id, "a");
  REQUIRE(sum_over_replicas(hosts, "cluster_log_sessions") > 0);

  hosts.sim().run_for(15s);

  CHECK(sum_over_replicas(hosts, "cluster_log_sessions") == 0);
  CHECK(sum_over_replicas(hosts, "cluster_log_resting") == 3);
  const Position end = hosts.log(1).range().end;
  hosts.sim().run_for(3min);
  CHECK(hosts.log(1).range().end == end);
  CHECK(sum_over_replicas(hosts, "cluster_log_resting") == 3);
  hosts.write(2, "b");
  CHECK(hosts.text(3) == "a\na\na\nb\n");
}
