#include "tests/features/lean_node.hpp"

namespace cluster::test {

TEST_CASE("the core alone runs a job, and shows its output and the status", "[features]") {
  LeanNode lean;
  const Client client = lean.open({});

  CHECK(run_job(client, "shell = 'echo hello; echo -n 42 > $CLUSTER_RESULT'") == "42");

  std::string output;
  auto logs = client.task_api().logs("job");
  while (const auto event = value_of(logs.next())) output += event->data.view();
  CHECK(output == "hello\n");
  CHECK(client.monitoring_api().status().get().has_value());
  CHECK(client.job_api().why("job").get().has_value());
  CHECK(error_of(client.job_api().spec("nothing")).code == Errc::not_found);
  CHECK(value_of(client.master_api().list()).at(0).missing_features.size() == 10);
}

TEST_CASE("a job that is submitted while its cluster forms keeps its result", "[features]") {
  for (int round = 0; round < 5; ++round) {
    LeanNode lean;
    Node& node = lean.node.emplace(value_of(lean.try_open({})));

    CHECK(run_job(node.client(), "shell = 'echo -n 42 > $CLUSTER_RESULT'") == "42");
  }
}

}  // namespace cluster::test
