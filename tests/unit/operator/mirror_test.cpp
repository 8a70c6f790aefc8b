// Tests how a follower answers agents in place of the leader. discovery_test.cpp adds random
// faults.
#include <list>

#include "api/model/caller.hpp"
#include "master/operator/mirror/home_requests.hpp"
#include "tests/unit/operator/discovery_world.hpp"

namespace cluster::operators {
namespace {

using namespace std::chrono_literals;

// All agents ask the first mirror.
struct MirroredWorld : DiscoveryWorld {
  explicit MirroredWorld(std::uint32_t count = 3) : DiscoveryWorld(count) {
    for (Agent& agent : agents) agent.home = 0;
    start("shop~db", {0, 1});
    start("blog~web", {2});
    run(limits.return_max);
    reset_counts();
  }
  bool knows(std::size_t agent, const std::string& service) const {
    return agents[agent].known.groups.contains(service);
  }
};

TEST_CASE("a mirror copies only what changes, and tells only the agents that need it",
          "[operator][mirror]") {
  MirroredWorld world;
  REQUIRE(world.waits->agents().waiting() == 0);
  world.run(5s);
  CHECK(world.homes[0].syncs == 0);

  world.start("shop~cache", {0});
  world.run(300ms);

  CHECK(world.knows(1, "shop~cache"));
  CHECK(world.agents[1].instances_sent == 1);
  CHECK(world.agents[2].responses == 0);
  CHECK(world.homes[0].buckets == 1);
  CHECK(world.homes[0].agent_rows == 0);

  world.allow("shop", {"blog"});
  world.run(300ms);

  CHECK(world.knows(2, "shop~db"));
  CHECK(world.homes[0].agent_rows == 1);
}

TEST_CASE("barriers that arrive together share one sync", "[operator][mirror]") {
  MirroredWorld world(20);
  int passed = 0;

  for (auto& agent : world.agents) agent.follower->catch_up([&] { ++passed; });
  world.run(100ms);

  CHECK(passed == 20);
  CHECK(world.homes[0].syncs == 1);
}

TEST_CASE("a sync that was sent before a barrier does not confirm it", "[operator][mirror]") {
  MirroredWorld world;
  world.homes[0].lag = 1s;
  world.agents[2].follower->catch_up([] {});
  world.run(500ms);

  world.start("shop~job", {2});
  std::optional<bool> knew;
  world.agents[2].follower->catch_up([&] { knew = world.knows(2, "shop~db"); });
  world.run(5s);

  CHECK(knew == true);
}

TEST_CASE("polls at a mirror survive a failover, and wait for the agents' reports",
          "[operator][mirror]") {
  MirroredWorld world;
  world.set_connected(1, false);
  world.lead();
  world.run(4s);
  CHECK(world.agents[0].responses == 0);

  SECTION("the agent returns") {
    world.set_connected(1, true);
    world.run(10s);
    CHECK(world.agents[0].responses == 0);
    world.start("shop~cache", {1});
    world.run(300ms);
    CHECK(world.knows(0, "shop~cache"));
  }
  SECTION("it stays away") {
    world.run(5s);
    CHECK(world.agents[0].responses == 1);
  }
  CHECK(world.agents[0].failures == 0);
}

TEST_CASE("a mirror that is cut off refuses, and serves again afterwards", "[operator][mirror]") {
  MirroredWorld world;
  world.homes[0].is_cut_off = true;
  world.start("shop~cache", {1});

  world.run(home_hold_max / 2);
  CHECK(world.agents[0].responses == 0);
  world.run(home_hold_max);
  CHECK(world.agents[0].failures > 1);
  CHECK(world.agents[0].failures == world.agents[0].responses);

  world.homes[0].is_cut_off = false;
  world.run(1s);
  CHECK(world.knows(0, "shop~cache"));
}

TEST_CASE("a mirror keeps its agents while the leader is slow", "[operator][mirror]") {
  MirroredWorld world;
  world.homes[0].lag = 2 * home_hold_max;
  world.start("shop~cache", {1});

  world.run(5 * home_hold_max);

  CHECK(world.knows(0, "shop~cache"));
  CHECK(world.agents[0].failures == 0);
}

TEST_CASE("a crowded mirror defers the addresses of jobs, but neither removals nor barriers",
          "[operator][mirror]") {
  MirroredWorld world;
  world.start("web", {1});
  constexpr std::uint32_t crowd = 1'500;
  for (std::uint32_t i = 0; i < crowd; ++i) world.join(10 + i);
  std::size_t requests = 0;
  const auto ask = [&](wire::AdminBody request, Duration) {
    ++requests;
    const auto promise = std::make_shared<Promise<wire::AdminBody>>();
    world.homes[0].mirror->on(
        world.host.time, request.get<wire::GetInstances>(), {},
        [promise](wire::AdminBody response) { promise->complete(std::move(response)); });
    return promise->op();
  };
  std::list<dns::InstanceFollower> followers;
  for (std::uint32_t i = 0; i < crowd; ++i)
    followers.emplace_back(world.host, ask, nullptr,
                           wire::GetInstances{.agent = DiscoveryWorld::id_of(10 + i).value()});
  world.run();
  const auto has_address = [&](std::size_t agent, const char* name) {
    return world.agents[agent].known.addressed().contains(name);
  };

  requests = 0;
  for (int i = 0; i < 45; ++i) {
    world.start("job" + std::to_string(i), {1}, {}, JobKind::batch);
    world.run(200ms);
  }
  CHECK(requests <= 4 * crowd);

  world.end("web.main.0.1");
  world.run(1200ms);
  CHECK_FALSE(has_address(0, "web"));

  world.start("last", {1}, {}, JobKind::batch);
  world.agents[1].follower->catch_up([] {});
  world.run(500ms);
  CHECK(has_address(1, "last"));
  world.run(6s);
  CHECK(has_address(0, "last"));
}

TEST_CASE("a mirror refuses an agent that has rows of a later term", "[operator][mirror]") {
  MirroredWorld world;
  world.homes[0].is_cut_off = true;
  world.lead();
  world.agents[0].home.reset();
  world.restart(0);
  world.run(1s);

  world.agents[0].home = 0;
  world.agents[0].follower->catch_up([] {});
  world.run(100ms);

  CHECK(world.agents[0].failures == 1);
}

TEST_CASE("a mirror ends when no agent asks it", "[operator][mirror]") {
  MirroredWorld world;
  REQUIRE(world.homes[0].mirror);

  for (auto& agent : world.agents) agent.home.reset();
  world.run(world.limits.wait_max);

  CHECK_FALSE(world.homes[0].mirror);
}

TEST_CASE("a mirror starts again after an update that does not add up", "[operator][mirror]") {
  MirrorTable table;
  wire::DiscoveryUpdate update{.digest = 7, .buckets = {{.topic = 1, .digest = 7}}};
  wire::MirrorUpdate& more = update.mirror.emplace();
  more.cursor = "1.2";
  more.audiences.push_back({.topic = 1});
  REQUIRE(table.apply(update).value());
  REQUIRE(table.sync_request().known == "/1=7");

  SECTION("another sum") { update.digest = 8; }
  SECTION("no audience") { more.audiences.clear(); }
  SECTION("an unknown topic") { update.unknown.push_back({2}); }

  CHECK_FALSE(table.apply(update).has_value());
  CHECK(table.sync_request() == MirrorTable().sync_request());
}

TEST_CASE("a home never lends its own rights to a request", "[operator][mirror]") {
  const auto token_of = [](const Caller& caller, bool uses_tls = true) {
    return forwarding_token({.body = wire::GetInstances{}, .caller = caller}, uses_tls, true)
        .value_or("refused");
  };
  const Caller agent{.name = "agent:edge", .from = "10.0.0.9"};

  CHECK(impersonated_caller({.token = token_of(agent), .is_trusted = true}) == agent);
  CHECK(token_of({.name = agent.name, .token = "cluster_1_2"}) == "cluster_1_2");
  CHECK(token_of({.name = agent.name, .token = impersonation_token({.name = "admin"})}) ==
        "refused");
  CHECK(token_of({.name = anonymous_peer}) == "refused");
  CHECK(token_of({.name = "alice"}) == "refused");
  CHECK(token_of({}, false) == "refused");
}

}  // namespace
}  // namespace cluster::operators
