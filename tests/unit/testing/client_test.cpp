// Tests a simulated process that is not a member, together with members.
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cluster/registry.hpp"
#include "cluster/testing.hpp"
#include "tests/catch.hpp"

using namespace cluster;
using namespace std::chrono_literals;
using testing::Cluster;

TEST_CASE("a simulated client's writes are applied once and answered once under all faults",
          "[testing][client]") {
  constexpr int writes = 30;
  for (std::uint64_t seed = 1; seed <= 25; ++seed) {
    INFO("seed " << seed);
    Cluster sim({.seed = seed, .nodes = 4, .founders = 3, .faults = testing::Faults::all()});
    RegistryClientOptions options{.request_timeout = 1h, .session_ttl = 1h};
    for (std::size_t i = 0; i < 3; ++i) {
      options.members.push_back(sim.node(i).endpoint());
      sim.start(i, [](testing::Node& node) {
        auto member =
            Registry::open(node.runtime(), {.log = node.log_options(), .serve_clients = true});
        return member ? std::make_unique<Registry>(*std::move(member)) : nullptr;
      });
    }
    Registry client = Registry::connect(sim.runtime(3), options).value();
    auto watch = client.watch(KeyRange::key("n")).value();
    std::string told, written;
    std::function<void()> take = [&] {
      watch.next().then([&](const Result<WatchBatch>& batch) {
        if (!batch) return;
        for (const KeyEvent& event : batch->events)
          told += std::string(event.now.value.view()) + " ";
        take();
      });
    };
    take();
    for (int i = 0; i < writes; ++i) {
      auto put = sim.wait(client.put("n", Bytes(std::to_string(i))), 1h);
      if (!put) FAIL(put.error().message() << "\n" << sim.report());
      written += std::to_string(i) + " ";
      sim.run_for(Duration(sim.below(500'000)));
    }
    sim.end_faults();
    CHECK(sim.run_until([&] { return told.size() >= written.size(); }));
    CHECK(told == written);
    CHECK(sim.wait(client.get("n")).value()->version == writes);
    CHECK(sim.failure() == std::nullopt);
  }
}

namespace {

// Three members with a leader, and a client that asks the first one first.
struct ServedClient {
  ServedClient() {
    RegistryClientOptions options;
    for (std::size_t i = 0; i < 3; ++i) {
      options.members.push_back(sim.node(i).endpoint());
      members.push_back(
          Registry::open(sim.runtime(i), {.log = sim.log_options(i), .serve_clients = true})
              .value());
    }
    REQUIRE(sim.wait(members[0].put("a", {})));
    client.emplace(Registry::connect(sim.runtime(3), options).value());
  }

  Cluster sim{{.nodes = 4, .founders = 3}};
  std::vector<Registry> members;
  std::optional<Registry> client;
};

}  // namespace

TEST_CASE("a member that is cut off from the others delays no client", "[testing][client]") {
  ServedClient served;
  served.sim.partition({0}, {1, 2});
  served.sim.run_for(5s);
  const Time begun = served.sim.now();

  REQUIRE(served.sim.wait(served.client->put("b", {})));

  CHECK(served.sim.now() - begun < 500ms);
}

TEST_CASE("a lease that is granted late is kept nevertheless", "[testing][client]") {
  const Duration stall = GENERATE(1200ms, 1800ms, 4000ms);
  const bool is_of_member = GENERATE(false, true);
  ServedClient served;
  Registry& holder = is_of_member ? served.members[0] : *served.client;
  served.sim.isolate(0);
  served.sim.isolate(1);
  served.sim.isolate(2);
  served.sim.run_for(2s);
  auto granting = holder.grant_lease(2s);
  served.sim.run_for(stall);
  served.sim.heal();

  const auto lease = served.sim.wait(std::move(granting));

  REQUIRE(lease);
  auto loss = holder.lease_loss(lease->id);
  served.sim.run_for(10s);
  CHECK_FALSE(loss.is_done());
}
