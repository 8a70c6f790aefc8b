// Machines that fall silent, drain and join.
#include <cstdlib>

#include "tests/unit/services/world.hpp"

namespace cluster::services {
namespace {

using Action = wire::ServiceAction;
using std::chrono::seconds;

TEST_CASE("instances on silent agents are not taken for broken ones") {
  ServiceWorld world;
  ServiceSettings settings;
  settings.deployment.healthy_min = 50;
  settings.deployment.extra_max = 0;
  world.deploy(world.job("web", "one", 4), settings);
  world.run(20);
  // A new leader begins before any agent has reported to it.
  for (const auto& [id, agent] : world.state.agents()) world.silent.insert(id);
  world.lead();
  world.deploy(world.job("web", "two", 4), settings);
  world.run(30);
  CHECK(world.ready("web", 1) == 4);
  world.silent.clear();
  world.run(80);
  CHECK(world.ready("web", 2) == 4);
}

TEST_CASE("a draining agent keeps instances until others are ready") {
  ServiceWorld world;
  world.deploy(world.job("web", "slow", 8));
  world.run(40);
  REQUIRE(world.on("a1") == 2);
  world.drain("a1");
  for (int i = 0; i < 40; ++i) {
    world.step();
    CHECK(world.ready("web") >= 8);
  }
  CHECK(world.on("a1") == 0);
  CHECK(world.state.find(AgentId("a1"))->service == AgentRecord::Service::drained);
  CHECK(world.running.size() == 8);
}

TEST_CASE("a service is scaled in although none of its instances is ready") {
  ServiceWorld world;
  world.deploy(world.job("web", "one", 5));
  world.run(20);
  for (const char* agent : {"a0", "a1", "a2", "a3"}) world.drain(agent);
  world.run(230);
  REQUIRE(world.running.empty());
  REQUIRE(world.change("web", Action::scale, 2) == "");
  world.run(20);
  int wanted = 0;
  for (const JobTask& task : world.state.find(JobId("web.1"))->tasks.front())
    wanted += is_wanted(task) ? 1 : 0;
  CHECK(wanted == 2);
}

TEST_CASE("a drain ends although nothing can replace the instances") {
  ServiceWorld world;
  world.deploy(world.job("web", "one", 4));
  world.run(20);
  for (const char* agent : {"a0", "a1", "a2", "a3"}) world.drain(agent);
  world.run(150);
  CHECK(world.ready("web") == 4);
  world.run(80);
  CHECK(world.running.empty());
  CHECK(world.state.find(AgentId("a3"))->service == AgentRecord::Service::drained);
}

TEST_CASE("instances move to a machine that joins, a few at a time") {
  ServiceWorld world;
  ServiceSettings settings;
  settings.moves_max = 2;
  world.deploy(world.job("web", "slow", 12), settings);
  world.run(40);
  REQUIRE(world.on("a0") == 3);
  world.add_agent("a4");
  std::size_t most = 0;
  for (int i = 0; i < 150; ++i) {
    world.step();
    CHECK(world.ready("web") >= 12);
    most = std::max(most, world.running.size());
  }
  CHECK(most == 14);
  CHECK(world.on("a4") == 2);
  CHECK(world.running.size() == 12);
  // Then nothing moves any more.
  const auto before = world.running;
  world.run(100);
  CHECK(std::ranges::equal(
      before, world.running, {}, [](const auto& one) { return one.first; },
      [](const auto& one) { return one.first; }));
}

using Counts = std::map<std::string, int>;

// Agents in two zones, and a service that is spread over them.
struct ZonedWorld : ServiceWorld {
  ZonedWorld() {
    add_agent("b0", {{"zone", "1"}});
    add_agent("b1", {{"zone", "1"}});
  }
  void deploy_spread(std::uint32_t instances, const ServiceSettings& settings = {}) {
    JobSpec spec = job("web", "slow", instances);
    spec.stages.front().settings.placement = {{"zone", PlacementOperator::spread, ""}};
    REQUIRE(deploy(spec, settings).empty());
    run(60);
    REQUIRE(ready("web") == instances);
  }
  Counts zones() const { return spread_of(JobId("web.1"), "zone"); }
};

TEST_CASE("instances move to a new zone if a placement rule spreads them over zones") {
  ZonedWorld world;
  ServiceSettings settings;
  settings.moves_max = GENERATE(1u, 2u);
  world.deploy_spread(6, settings);
  REQUIRE(world.zones() == Counts{{"1", 6}});
  world.add_agent("c0", {{"zone", "2"}});
  for (int i = 0; i < 200; ++i) {
    world.step();
    CHECK(world.ready("web") >= 6);
    CHECK(world.running.size() <= 6 + settings.moves_max);
  }
  CHECK(world.zones() == Counts{{"1", 3}, {"2", 3}});
  // A further agent takes some of the one that has most, but none of the other zone.
  world.add_agent("c1", {{"zone", "2"}});
  world.run(200);
  CHECK(world.zones() == Counts{{"1", 3}, {"2", 3}});
  CHECK(std::max(world.on("c0"), world.on("c1")) == 2);
}

TEST_CASE("instances stay where their placement rules want them") {
  ServiceWorld world;
  JobSpec spec = world.job("web", "one", 4);
  spec.stages.front().settings.placement = {{"agent", PlacementOperator::like, "a[01]"}};
  world.deploy(spec);
  world.run(20);
  REQUIRE(world.spread_of(JobId("web.1"), "agent") == Counts{{"a0", 2}, {"a1", 2}});
  world.add_agent("a9");
  std::size_t most = 0;
  for (int i = 0; i < 100; ++i) {
    world.step();
    most = std::max(most, world.running.size());
  }
  CHECK(most == 4);
}

TEST_CASE("a service that shrinks stays spread over zones and machines") {
  ZonedWorld world;
  world.add_agent("c0", {{"zone", "2"}});
  world.deploy_spread(8);
  REQUIRE(world.spread_of(JobId("web.1"), "agent") == Counts{{"b0", 2}, {"b1", 2}, {"c0", 4}});
  for (int instances : {7, 5, 4, 2}) {
    world.change("web", Action::scale, static_cast<std::uint32_t>(instances));
    world.run(10);
    INFO(instances << " instances");
    Counts zones = world.zones();
    CHECK(zones["1"] + zones["2"] == instances);
    CHECK(std::abs(zones["1"] - zones["2"]) <= 1);
    Counts agents = world.spread_of(JobId("web.1"), "agent");
    CHECK(std::abs(agents["b0"] - agents["b1"]) <= 1);
  }
}

TEST_CASE("instances that are still being stopped serve again when they are wanted") {
  ServiceWorld world;
  JobSpec spec = world.job("web", "one", 4);
  spec.stages.front().settings.stop_delay = seconds(60);
  world.stop_delay = seconds(60);
  world.deploy(spec);
  world.run(20);
  world.change("web", Action::scale, 1);
  world.run(10);
  CHECK(world.running.size() == 4);
  world.change("web", Action::scale, 4);
  world.run(10);
  CHECK(world.running.size() == 4);
  CHECK(world.ready("web") == 4);
}

TEST_CASE("a leader whose clock is behind does not want instances again that are being killed") {
  ServiceWorld world;
  world.stop_delay = seconds(10);  // So long they take to end.
  REQUIRE(world.deploy(world.job("web", "one", 2)).empty());
  world.run(20);
  REQUIRE(world.change("web", Action::scale, 1).empty());
  world.run(5);
  world.wall -= std::chrono::hours(1);
  world.lead();
  REQUIRE(world.change("web", Action::scale, 2).empty());
  world.run(5);
  const JobTasks& tasks = world.state.find(JobId("web.1"))->tasks.front();
  CHECK(tasks.size() == 3);
  CHECK(std::ranges::count_if(tasks, is_wanted) == 2);
}

TEST_CASE("old versions are forgotten") {
  ServiceWorld world;
  for (int i = 0; i < 15; ++i) {
    world.deploy(world.job("web", "v" + std::to_string(i), 1));
    world.run(20);
  }
  CHECK(world.service("web").versions.size() == 10);
  CHECK(world.service("web").current == 15);
  CHECK(world.state.find(JobId("web.5"))->state == JobState::stopped);
}

}  // namespace
}  // namespace cluster::services
