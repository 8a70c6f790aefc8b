// The removal of teams, and the reuse of their names.
#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "api/wire/admin_messages.hpp"
#include "tests/unit/client/team_founder.hpp"

namespace cluster::test {
namespace {

TEST_CASE("a removed team keeps its data and its name, and returns only by its role",
          "[client][teams]") {
  EmbeddedCluster cluster;
  const Client client = cluster.connect();
  value_of(found_team(cluster, "shop", {.class_max = TaskClass::batch}));
  value_of(client.secret_api().set("shop~key", Bytes("x")));
  const TeamStatus before = value_of(client.project_api().get_team("shop"));
  CHECK(before.quota.class_max == TaskClass::batch);
  CHECK(error_of(client.project_api().remove_team("shop", {.id = "other"})).code == Errc::conflict);

  value_of(client.project_api().remove_team("shop"));

  CHECK(value_of(client.project_api().get_team("shop")).state == TeamState::removed);
  CHECK(found_team(cluster, "shop").error().code == Errc::already_exists);
  CHECK_THAT(error_of(client.project_api().create("more", {.role = "shop/a"})).context,
             Catch::Contains("removed team"));
  value_of(found_team(cluster, "shop", {.role = "shop"}));
  CHECK(value_of(client.project_api().get_team("shop")).id == before.id);
  value_of(client.secret_api().get("shop~key"));
}

TEST_CASE("a team's name stays reserved while an agent is away", "[client][teams]") {
  EmbeddedCluster cluster;
  const Client client = cluster.connect();
  value_of(found_team(cluster, "shop"));
  cluster.nodes[1].close();

  CHECK(error_of(client.project_api().remove_team("shop", {.volumes = true})).code ==
        Errc::unreachable);

  CHECK(value_of(client.project_api().get_team("shop")).state == TeamState::deleting);
  CHECK(std::ranges::any_of(value_of(client.monitoring_api().diagnose()), [](const Finding& one) {
    return one.what.starts_with("The removal of team shop");
  }));
  CHECK_FALSE(found_team(cluster, "shop"));
  CHECK_FALSE(found_team(cluster, "shop", {.role = "shop"}));
  value_of(client.agent_api().remove("host-0"));
  value_of(client.project_api().remove_team("shop", {.volumes = true}));
  CHECK(value_of(found_team(cluster, "shop")).role == "shop.2");
}

TEST_CASE("a team's backups and kept volumes go only on request", "[client][teams]") {
  EmbeddedCluster cluster(1, 2);
  const Client client = cluster.connect();
  value_of(found_team(cluster, "shop"));
  value_of(client.service_api().wait(
      value_of(client.with_project("shop").service_api().deploy(value_of(JobSpec::parse(R"(
      name = "db"
      kind = "service"
      shell = "echo rows >data/rows; exec sleep 600"
      deployment = { healthy_for = "1ms" }
      volumes = [{ kind = "persistent", source = "data", target = "data", backup = { every = "1s" } },
                 { kind = "persistent", source = "kept", target = "kept", keep = true }])"))))));
  const auto has_backups = [&] {
    return std::ranges::any_of(value_of(client.volume_api().protection()).volumes,
                               [](const auto& one) { return !one.points.empty(); });
  };
  while (!has_backups()) std::this_thread::sleep_for(std::chrono::milliseconds(50));  // poll

  CHECK_THAT(error_of(client.project_api().remove_team("shop", {.volumes = true})).context,
             Catch::Contains("add --backups"));
  CHECK(value_of(client.project_api().get_team("shop")).state == TeamState::active);
  const RemoveTeamOptions all{.volumes = true, .backups = true};
  CHECK_THAT(error_of(client.project_api().remove_team("shop", all)).context,
             Catch::Contains("shop~kept"));
  value_of(client.volume_api().remove("shop~kept"));
  value_of(client.project_api().remove_team("shop", all));

  CHECK_FALSE(has_backups());
}

TEST_CASE("a late removal of a team spares its successor", "[client][teams]") {
  EmbeddedCluster cluster;
  const Client client = cluster.connect();
  value_of(found_team(cluster, "shop"));
  // The slow client's first look at what is left is answered only after the name was used again.
  Promise<wire::AdminBody> read;
  Promise<wire::AdminBody> delivered;
  auto stale = read.op();
  bool is_first = true;
  const Client slow =
      intercepted_client(cluster, [&](admin::Envelope request, calls::Backend& network) {
        const auto* get = request.body.get_if<wire::GetTeams>();
        if (get == nullptr || get->role.empty() || !std::exchange(is_first, false))
          return network.send(std::move(request));
        auto response = delivered.op();
        network.send(std::move(request)).then([&](Result<wire::AdminBody> rows) {
          read.complete(std::move(rows));
        });
        return response;
      });
  auto late = slow.project_api().remove_team("shop", {.volumes = true});
  const auto rows = stale.get();
  value_of(client.project_api().remove_team("shop", {.volumes = true}));
  value_of(found_team(cluster, "shop"));

  runtime::run_on_node(cluster.runtime.host(), [&] { delivered.complete(rows); });

  value_of(late.get());
  CHECK(value_of(client.project_api().get("shop")).state == ProjectState::active);
}

TEST_CASE("a team is not removed with another one inside its role", "[client][teams]") {
  EmbeddedCluster cluster(1, 0);
  value_of(found_team(cluster, "eng"));
  value_of(found_team(cluster, "web", {.role = "eng/web"}));

  CHECK_THAT(error_of(cluster.connect().project_api().remove_team("eng")).context,
             Catch::Contains("contains the team web"));
}

}  // namespace
}  // namespace cluster::test
