#include "tests/features/lean_node.hpp"

namespace cluster::test {

TEST_CASE("with only that feature, a service is deployed, scaled and removed", "[features]") {
  LeanNode lean;
  const Client client = lean.open({NodeFeature::services()});

  const auto services = client.service_api();
  CHECK(deploy_web(client).ready == 1);
  CHECK(value_of(services.wait(value_of(services.scale("web", 2)))).service.ready == 2);
  value_of(services.wait(value_of(services.remove("web"))));
  CHECK(value_of(services.list()).empty());
}

}  // namespace cluster::test
