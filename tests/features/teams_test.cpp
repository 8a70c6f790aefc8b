#include "tests/features/lean_node.hpp"

namespace cluster::test {

TEST_CASE("with only that feature, a project is created, used and removed", "[features]") {
  LeanNode lean;
  const Client client = lean.open({NodeFeature::teams()});

  value_of(client.project_api().create("shop"));
  CHECK(deploy_web(client.with_project("shop")).name == "shop~web");

  value_of(client.project_api().remove("shop"));
  CHECK(value_of(client.service_api().list()).empty());
}

}  // namespace cluster::test
