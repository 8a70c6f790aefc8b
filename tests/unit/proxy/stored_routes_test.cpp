// Tests the routes that an ingress keeps for its next start.
#include "agentlib/network/proxy/ingress/stored_routes.hpp"

#include <unistd.h>

#include <filesystem>
#include <string>

#include "tests/catch.hpp"
#include "tests/unit/replog/support.hpp"

namespace cluster::proxy {

TEST_CASE("an ingress that cannot write keeps its stored routes until they change", "[proxy]") {
  const replog::test::TemporaryFolder folder;
  wire::InstanceRows routes;
  routes.exposed.emplace_back().service = "web";
  REQUIRE(StoredRoutes(folder / ".").store(routes).has_value());
  std::filesystem::create_directory(folder / ("routes." + std::to_string(::getpid()) + ".draft"));
  StoredRoutes restarted(folder / ".");

  CHECK(restarted.store(routes).has_value());
  CHECK((restarted.load() == routes));

  CHECK_FALSE(restarted.store({}).has_value());
  CHECK_FALSE(restarted.load().has_value());
}

}  // namespace cluster::proxy
