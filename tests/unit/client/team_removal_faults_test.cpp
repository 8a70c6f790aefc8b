// Removes a team with its data while messages are lost, calls are cancelled and the leader stops.
// The seed chooses the faults. The nodes are real, so their timing varies between runs.
#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <random>
#include <set>
#include <string>
#include <thread>

#include "tests/unit/client/lossy_call.hpp"
#include "tests/unit/client/team_founder.hpp"

namespace cluster::test {
namespace {

void found_team_with_data(EmbeddedCluster& cluster, const std::string& name) {
  value_of(found_team(cluster, name));
  const Client client = cluster.connect();
  value_of(client.secret_api().set(name + "~key", Bytes("x")));
  value_of(client.service_api().wait(
      value_of(client.with_project(name).service_api().deploy(value_of(JobSpec::parse(R"(
      name = "db"
      kind = "service"
      ordered = true
      instances = 2
      shell = "echo rows >data/rows; exec sleep 600"
      volumes = ["data:data"]
      deployment = { healthy_for = "1ms" })"))))));
}

std::multiset<std::string> data_of_team(const Client& client, const std::string& name) {
  std::multiset<std::string> data;
  for (const auto& volume : value_of(client.volume_api().list()).volumes) data.insert(volume.name);
  for (const auto& secret : value_of(client.secret_api().list())) data.insert(secret.name);
  std::erase_if(data, [&](const std::string& one) { return !one.starts_with(name + "~"); });
  return data;
}

void stop_leader_of(EmbeddedCluster& cluster) {
  cluster.nodes[cluster.leader()].close();
  const Client client = cluster.connect();
  while (!std::ranges::all_of(value_of(client.agent_api().list()), &AgentInfo::is_connected))
    std::this_thread::sleep_for(std::chrono::milliseconds(20));  // poll
}

TEST_CASE("under random faults a team's removal deletes all its data, and no other",
          "[client][teams]") {
  const auto seed = GENERATE(range(1U, 4U));
  CAPTURE(seed);
  std::mt19937 random(seed);
  EmbeddedCluster cluster(3, 2);
  const Client client = cluster.connect();
  for (const char* name : {"shop", "shopping"}) found_team_with_data(cluster, name);
  const auto own = data_of_team(client, "shop");
  const auto others = data_of_team(client, "shopping");
  REQUIRE(own.size() == 3);
  REQUIRE(others.size() == 3);

  const auto failover_at = 1 + random() % 3;
  const auto deletes_from = random() % 3;
  int losses = 0;
  for (unsigned attempt = 0; value_of(client.project_api().list_teams()).size() == 2; ++attempt) {
    CAPTURE(attempt);
    REQUIRE(attempt < 100);
    if (attempt == failover_at) stop_leader_of(cluster);
    const auto call = std::make_shared<LossyCall>(random());
    const Client lossy = intercepted_client(cluster, std::bind_front(&LossyCall::send, call))
                             .with({.cancel = call->stop.get_token()});
    const bool deletes = attempt >= deletes_from;

    const Result<void> done = lossy.project_api().remove_team("shop", {.volumes = deletes}).get();

    losses += call->losses;
    const auto left = data_of_team(client, "shop");
    if (!deletes) REQUIRE(left == own);
    if (deletes && done)
      REQUIRE(error_of(client.project_api().get_team("shop")).code == Errc::not_found);
    REQUIRE((left.empty() || left.contains("shop~key")));  // A password outlasts its volumes.
    REQUIRE(data_of_team(client, "shopping") == others);
  }

  CHECK(losses > 0);
  CHECK(value_of(found_team(cluster, "shop")).role == "shop.2");
  CHECK(data_of_team(client, "shop").empty());
  CHECK(value_of(client.project_api().get_team("shopping")).state == TeamState::active);
  CHECK(value_of(client.job_api().list()).size() == 1);
}

}  // namespace
}  // namespace cluster::test
