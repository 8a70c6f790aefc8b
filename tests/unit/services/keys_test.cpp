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

}  // namespace cluster::services
