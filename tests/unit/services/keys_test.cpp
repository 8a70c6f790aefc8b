// Which services a change wakes.
#include <set>
#include <string>

#include "tests/unit/services/world.hpp"

namespace cluster::services {

TEST_CASE("a new agent wakes only the services that follow agents", "[services][controllers]") {
  ServiceWorld world;
  REQUIRE(world.deploy(ServiceWorld::job("web", "serve", 1)).empty());
  REQUIRE(world.deploy(ServiceWorld::job("logs", "ship", 1), {.every_agent = true}).empty());
  world.run(150);

  world.add_agent("new");

  std::set<std::string> woken;
  world.keys.run_due({world.now, world.wall}, [&](const std::string& key) { woken.insert(key); });
  CHECK(woken == std::set<std::string>{"service/logs"});
}

TEST_CASE("many services are not examined for each agent that returns", "[services][controllers]") {
  ServiceWorld world;
  REQUIRE(world.deploy(ServiceWorld::job("web", "serve", 3)).empty());
  world.run(20);
  for (int i = 0; i < 1'000; ++i)
    REQUIRE(world.deploy(ServiceWorld::job("idle" + std::to_string(i), "serve", 0)).empty());
  for (const auto& [task, process] : world.running) world.silent.insert(process.agent);
  REQUIRE(world.silent.size() == 3);
  world.lead();
  world.step();

  std::string counted;
  for (const auto& [task, process] : world.running) {
    world.silent.erase(process.agent);
    world.report(task);
    world.step(std::chrono::milliseconds(30));
    world.step(std::chrono::milliseconds(30));
    counted += std::to_string(world.core->counts("web").front().running);
  }
  CHECK(counted == "003");
}

}  // namespace cluster::services
