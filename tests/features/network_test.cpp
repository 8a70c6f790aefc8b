#include "tests/features/lean_node.hpp"

namespace cluster::test {

TEST_CASE("with only that feature, an exposed service gets a route", "[features]") {
  LeanNode lean;
  const Client client = lean.open({NodeFeature::network()});

  deploy_web(client,
             "network = { ports = [{ name = 'http' }] }\nexpose = { host = ['shop.test'] }");

  const auto routes = value_of(client.network_api().list_routes());
  REQUIRE(routes.size() == 1);
  CHECK(routes[0].host == "shop.test");
}

}  // namespace cluster::test
