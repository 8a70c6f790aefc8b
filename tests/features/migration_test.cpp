#include "tests/features/lean_node.hpp"

namespace cluster::test {

TEST_CASE("with only that feature, a project is exported", "[features]") {
  LeanNode lean;
  const Client client = lean.open({NodeFeature::migration()});

  value_of(client.project_api().create("shop"));
  deploy_web(client.with_project("shop"));

  CHECK(value_of(client.migration_api().export_project("shop")).files.contains("web.toml"));
  CHECK(value_of(client.migration_api().list()).empty());
}

}  // namespace cluster::test
