// Tests a client of a hosted log on a slow network.
#include "cluster/log_client.hpp"
#include "tests/unit/shards/simulated_hosts.hpp"

using namespace cluster;
using namespace cluster::shard_test;

TEST_CASE("a client proposes although each handshake takes over two seconds", "[shards]") {
  SimulatedHosts hosts(Content::memory, {.nodes = 2});
  REQUIRE(hosts.open(1, {.members = {{NodeId(1), hosts.endpoint(1)}}, .serve_clients = true}) ==
          Errc::ok);
  hosts.sim().network().delay(1100ms, 1100ms);
  LogClient client = must(
      LogClient::open(hosts.sim().runtime(1),
                      {.cluster = ClusterUid(7), .members = {hosts.endpoint(1)}, .log = shard}));

  must(hosts.sim().wait(client.propose(Bytes("a"), {.timeout = 50s})));

  CHECK(hosts.text(1) == "a\n");
}
