#include "tests/features/lean_node.hpp"

namespace cluster::test {

TEST_CASE("with only that feature, a cluster has a CA and an agent joins it", "[features]") {
  LeanNode lean;
  lean.options.enrollment.create = true;
  const Client client = lean.open({NodeFeature::ca()});

  LeanNode agent;
  agent.options.enrollment.token = value_of(client.authority_api().create_join_token()).token;
  agent.open({NodeFeature::ca()});

  CHECK(value_of(client.authority_api().list_identities()).size() == 2);
  CHECK(run_job(client, "shell = 'echo -n secure > $CLUSTER_RESULT'") == "secure");
}

}  // namespace cluster::test
