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
  value_of(client.set_secret("shop~key", Bytes("x")));
  const TeamStatus before = value_of(client.team("shop"));
  CHECK(before.quota.class_max == TaskClass::batch);
  CHECK(error_of(client.remove_team("shop", {.id = "other"})).code == Errc::conflict);

  value_of(client.remove_team("shop"));

  CHECK(value_of(client.team("shop")).state == TeamState::removed);
  CHECK(found_team(cluster, "shop").error().code == Errc::already_exists);
  CHECK_THAT(error_of(client.create_project("more", {.role = "shop/a"})).context,
             Catch::Contains("removed team"));
  value_of(found_team(cluster, "shop", {.role = "shop"}));
  CHECK(value_of(client.team("shop")).id == before.id);
  value_of(client.secret("shop~key"));
}

TEST_CASE("a team's name stays reserved while an agent is away", "[client][teams]") {
  EmbeddedCluster cluster;
  const Client client = cluster.connect();
  value_of(found_team(cluster, "shop"));
  cluster.nodes[1].close();

  CHECK(error_of(client.remove_team("shop", {.volumes = true})).code == Errc::unreachable);

  CHECK(value_of(client.team("shop")).state == TeamState::deleting);
  CHECK(std::ranges::any_of(value_of(client.diagnose()), [](const Finding& one) {
    return one.what.starts_with("The removal of team shop");
  }));
  CHECK_FALSE(found_team(cluster, "shop"));
  CHECK_FALSE(found_team(cluster, "shop", {.role = "shop"}));
  value_of(client.remove_agent("host-0"));
  value_of(client.remove_team("shop", {.volumes = true}));
  CHECK(value_of(found_team(cluster, "shop")).role == "shop.2");
}

TEST_CASE("a team's backups and kept volumes go only on request", "[client][teams]") {
  EmbeddedCluster cluster(1, 2);
  const Client client = cluster.connect();
  value_of(found_team(cluster, "shop"));
  value_of(client.wait(value_of(client.with_project("shop").deploy(value_of(JobSpec::parse(R"(
      name = "db"
      kind = "service"
      shell = "echo rows >data/rows; exec sleep 600"
      deployment = { healthy_for = "1ms" }
      volumes = [{ kind = "persistent", source = "data", target = "data", backup = { every = "1s" } },
                 { kind = "persistent", source = "kept", target = "kept", keep = true }])"))))));
  const auto has_backups = [&] {
    return std::ranges::any_of(value_of(client.volume_protection()).volumes,
                               [](const auto& one) { return !one.points.empty(); });
  };
  while (!has_backups()) std::this_thread::sleep_for(std::chrono::milliseconds(50));  // poll

  CHECK_THAT(error_of(client.remove_team("shop", {.volumes = true})).context,
             Catch::Contains("add --backups"));
  CHECK(value_of(client.team("shop")).state == TeamState::active);
  const RemoveTeamOptions all{.volumes = true, .backups = true};
  CHECK_THAT(error_of(client.remove_team("shop", all)).context, Catch::Contains("shop~kept"));
  value_of(client.remove_volume("shop~kept"));
  value_of(client.remove_team("shop", all));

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
  auto late = slow.remove_team("shop", {.volumes = true});
  const auto rows = stale.get();
  value_of(client.remove_team("shop", {.volumes = true}));
  value_of(found_team(cluster, "shop"));

  runtime::run_on_node(cluster.runtime.host(), [&] { delivered.complete(rows); });

  value_of(late.get());
  CHECK(value_of(client.project("shop")).state == ProjectState::active);
}

TEST_CASE("a team is not removed with another one inside its role", "[client][teams]") {
  EmbeddedCluster cluster(1, 0);
  value_of(found_team(cluster, "eng"));
  value_of(found_team(cluster, "web", {.role = "eng/web"}));

  CHECK_THAT(error_of(cluster.connect().remove_team("eng")).context,
             Catch::Contains("contains the team web"));
}

}  // namespace
}  // namespace cluster::test
