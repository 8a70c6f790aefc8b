#include "tests/features/lean_node.hpp"

namespace cluster::test {

TEST_CASE("with only that feature, a schedule is stored and runs", "[features]") {
  LeanNode lean;
  const Client client = lean.open({NodeFeature::schedules()});

  value_of(client.schedule_api().set(spec_of(nightly_report)));

  CHECK(result_of(client, client.schedule_api().run("report")) == "sent");
}

}  // namespace cluster::test
