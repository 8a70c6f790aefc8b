#include "tests/features/lean_node.hpp"

namespace cluster::test {

TEST_CASE("with only that feature, a volume outlives its task and has snapshots", "[features]") {
  LeanNode lean;
  const Client client = lean.open({NodeFeature::volumes()});

  const std::string mount = "volumes = ['data:data']\n";
  run_job(client, mount + "shell = 'echo -n kept | tee data/file > $CLUSTER_RESULT'");

  CHECK(run_job(client, mount + "shell = 'cat data/file > $CLUSTER_RESULT'") == "kept");
  CHECK(value_of(client.volume_api().list()).volumes.size() == 1);
  CHECK(client.volume_api().protection().get().has_value());
  value_of(client.volume_api().snapshot("data"));
}

}  // namespace cluster::test
