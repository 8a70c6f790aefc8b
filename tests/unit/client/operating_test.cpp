// The calls of `Client` for agents, roles, secrets, members and monitoring.
#include <algorithm>
#include <cmath>

#include "api/wire/member_messages.hpp"
#include "api/wire/resource_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "cluster/text.hpp"
#include "tests/unit/client/intercepted_client.hpp"

namespace cluster::test {
namespace {

TEST_CASE("changes of an agent yield it, and respect its revision", "[client][operating]") {
  EmbeddedCluster cluster;
  const Client client = cluster.connect();
  const ChangeOptions unchanged{.expected_revision =
                                    value_of(client.agent_api().get("host-0")).revision};
  const Reservation part{.holders = {{.role = "eng"}},
                         .resources = value_of(Resources::parse("cpus:2"))};

  CHECK(error_of(client.agent_api().wait_until_drained("host-0")).code == Errc::failed);
  CHECK(value_of(client.agent_api().deactivate("host-0", unchanged)).mode ==
        AgentMode::deactivated);
  CHECK(error_of(client.agent_api().drain("host-0", unchanged)).code == Errc::conflict);
  CHECK_FALSE(value_of(client.agent_api().drain_status("host-0")).is_complete);
  value_of(client.agent_api().drain("host-0"));
  CHECK(value_of(client.agent_api().wait_until_drained("host-0")).agent.mode == AgentMode::drained);
  CHECK(value_of(client.agent_api().activate("host-0")).mode == AgentMode::active);

  for (int i = 0; i < 2; ++i) {
    CHECK(value_of(client.role_api().reserve_resources("host-0", part, {.idempotency_key = "once"}))
              .reservations == std::vector{part});
  }
  CHECK(value_of(client.role_api().unreserve_resources("host-0", part)).reservations.empty());
  CHECK(
      error_of(client.role_api().reserve_resources("host-0", {.resources = part.resources})).code ==
      Errc::invalid_argument);
  CHECK(error_of(client.agent_api().schedule_maintenance("host-0", {})).code ==
        Errc::invalid_argument);
  CHECK_THAT(error_of(client.agent_api().remove("host-0", {.force = true})).context,
             Catch::Contains("is connected"));
  value_of(client.agent_api().drain("host-0"));
  value_of(client.agent_api().wait_until_drained("host-0"));
  CHECK(value_of(client.agent_api().remove("host-0")).state == AgentPresence::gone);
}

TEST_CASE("a quota changes in parts, and only for resources that exist", "[client][operating]") {
  EmbeddedCluster cluster(1, 1);
  const Client client = cluster.connect();
  const auto set = [&](const char* limit, QuotaChange change = {.keep_others = true},
                       bool force = false) {
    change.limit = value_of(parse_amounts(limit));
    const auto role = client.role_api().set_quota("eng", change, {.force = force}).get();
    return role ? amounts_text(role->limit) : role.error().context;
  };

  CHECK(set("cpus:1;mem:256") == "cpus:1;mem:256");
  CHECK(set("cpus:2") == "cpus:2;mem:256");
  CHECK(set("gpus:0", {.keep_others = true, .unlimited = {"mem"}}) == "cpus:2;gpus:0");
  CHECK(set("cpus:3", {}) == "cpus:3");

  CHECK(set("cpu:1").find("did you mean cpus?") != std::string::npos);
  CHECK(set("memory:256").find("did you mean mem?") != std::string::npos);
  CHECK(set("jobs:10").find("`cluster limits`") != std::string::npos);
  CHECK(set("fpgas:1", {.keep_others = true}, true) == "cpus:3;fpgas:1");
  CHECK(set("fpgas:2") == "cpus:3;fpgas:2");
  CHECK(set("none") == amounts_text({}));
}

TEST_CASE("changes of roles and secrets yield what they have made", "[client][operating]") {
  EmbeddedCluster cluster(1, 2);
  const Client client = cluster.connect();

  const auto limit = value_of(parse_amounts("cpus:4;gpus:0"));
  value_of(client.role_api().set_quota("eng", {.limit = limit, .priority_max = 7}));
  const RoleInfo role = value_of(client.role_api().set_weight("eng", 2.5));
  CHECK(role.priority_max == 7u);
  const RoleInfo changed = value_of(client.role_api().set_quota(
      "eng", {.remove_priority_max = true}, {.expected_revision = role.revision}));
  CHECK(changed.limit == limit);
  CHECK_FALSE(changed.priority_max);
  CHECK(error_of(client.role_api().remove("eng", {.expected_revision = role.revision})).code ==
        Errc::conflict);
  value_of(client.role_api().remove(
      "eng", {.expected_revision = changed.revision, .idempotency_key = "reset"}));
  CHECK(error_of(client.role_api().get("eng")).code == Errc::not_found);
  CHECK(error_of(client.role_api().set_quota("eng", {})).code == Errc::invalid_argument);
  CHECK(error_of(client.role_api().set_weight("eng", std::nan(""))).code == Errc::invalid_argument);

  const AgentReservationSpec spec{.role = "eng/search", .count = 1};
  const AgentReservation first =
      value_of(client.role_api().reserve_agents(spec, {.idempotency_key = "first"}));
  CHECK(first.name == "eng-search");
  CHECK(first.agents.size() == 1);
  CHECK(value_of(client.role_api().reserve_agents(spec)).name == "eng-search-2");
  CHECK(value_of(client.role_api().reserve_agents(spec, {.idempotency_key = "first"})) == first);

  const SecretInfo secret =
      value_of(client.secret_api().set("key", Bytes("abc"), {.expected_revision = 0}));
  CHECK(secret.size == 3);
  CHECK(error_of(client.secret_api().set("key", Bytes("d"), {.expected_revision = 0})).code ==
        Errc::conflict);
  CHECK(error_of(client.secret_api().set("key", Bytes(std::string(9 << 20, 'x')))).code ==
        Errc::invalid_argument);
  value_of(client.secret_api().remove("key", {.expected_revision = secret.revision}));
  CHECK(value_of(client.access_api().audit({.limit = 1})).at(0).what == "remove secret key");
}

TEST_CASE("a change of members succeeds although its response is lost", "[client][operating]") {
  EmbeddedCluster cluster(1, 0);
  bool loses_next = true;
  const Client client =
      intercepted_client(cluster, [&](admin::Envelope request, calls::Backend& network) {
        const bool is_lost = !wire::is_read_only(request.body) && std::exchange(loses_next, false);
        auto response = network.send(std::move(request));
        if (!is_lost) return response;
        Promise<wire::AdminBody> promise;
        auto lost = promise.op();
        response.then([done = std::move(promise)](const Result<wire::AdminBody>&) mutable {
          done.complete(Error{Errc::unreachable, "the connection has ended", Outcome::maybe});
        });
        return lost;
      });
  const Endpoint endpoint{.host = "127.0.0.1", .port = free_port()};

  const NewMember added = value_of(client.master_api().add_member(endpoint));
  // The member of an earlier call stays, because somebody has its token.
  loses_next = true;
  CHECK(error_of(client.master_api().add_member(endpoint)).code == Errc::invalid_argument);
  const auto members = value_of(client.master_api().members()).members;
  REQUIRE(members.size() == 2);
  CHECK(members[1].id == value_of(parse_join_token(added.join_token)).id);

  loses_next = true;
  CHECK(value_of(client.master_api().change_members({.remove = {added.id}})).members.size() == 1);
}

TEST_CASE("events and status outlive the only master that a client was given",
          "[client][operating]") {
  EmbeddedCluster cluster(3, 0);
  const std::size_t leader = cluster.leader();
  const Client client =
      value_of(Client::connect(cluster.runtime, {.masters = {cluster.endpoints[leader]},
                                                 .timeout = std::chrono::minutes(1)}));
  CHECK(value_of(client.monitoring_api().status()).masters_up == 3);
  auto snapshot = client.monitoring_api().events({.follow = false});
  const EventBatch all = value_of(snapshot.next()).value();
  CHECK(all.is_reset);
  CHECK_FALSE(value_of(snapshot.next()));
  auto events = client.monitoring_api().events({.cursor = all.cursor});
  value_of(events.next());

  cluster.nodes[leader].close();
  value_of(client.role_api().set_weight("eng", 2));

  for (StateRows rows; !rows["roles"].contains("eng");)
    cluster::apply(value_of(events.next()).value(), rows);
  CHECK(value_of(client.monitoring_api().status()).masters_up == 2);
  const auto masters = value_of(client.master_api().list());
  CHECK_FALSE(masters.at(leader).is_up);
  CHECK(std::ranges::count(masters, true, &MasterInfo::is_leader) == 1);
  CHECK(value_of(client.monitoring_api().metrics()).warnings.size() == 1);
  CHECK_THAT(value_of(client.monitoring_api().diagnose()).at(0).what,
             Catch::Contains("does not answer"));
}

TEST_CASE("a backup of the masters names the keys that a restore needs", "[client][operating]") {
  EmbeddedCluster cluster(1, 0);
  const Client client = cluster.connect();

  const MasterBackup before = value_of(client.backup_api().create(cluster.folder + "/before"));
  const SecretInfo secret = value_of(client.secret_api().set("password", Bytes("x")));
  const MasterBackup after = value_of(client.backup_api().create(cluster.folder + "/after"));

  CHECK(before.secrets_keys.value().empty());
  CHECK(after.secrets_keys.value() == std::vector{secret.key});
  CHECK(after.end > before.end);
}

TEST_CASE("a diagnosis names the checks that have failed", "[client][operating]") {
  EmbeddedCluster cluster(1, 0);
  const Client client =
      intercepted_client(cluster, [&](admin::Envelope request, calls::Backend& network) {
        if (request.body.is<wire::GetServices>())
          return Op<wire::AdminBody>::ready(Error{Errc::failed, "broken"});
        return network.send(std::move(request));
      });

  const Finding first = value_of(client.monitoring_api().diagnose()).at(0);
  CHECK(first.what == "The diagnosis leaves out the services: broken.");
  CHECK(first.severity == FindingSeverity::soon);
}

TEST_CASE("an interrupted backup or diagnosis does not look complete", "[client][operating]") {
  EmbeddedCluster cluster(1, 0);
  std::stop_source stop;
  const Client client =
      intercepted_client(cluster, [&](admin::Envelope request, calls::Backend& network) {
        if (request.body.is<wire::GetAgents>())
          return Op<wire::AdminBody>::ready(Error{Errc::no_leader, "no leader"});
        if (request.body.is<wire::ReadEntries>()) stop.request_stop();
        return network.send(std::move(request));
      });
  const std::string folder = cluster.folder + "/backups";
  std::filesystem::create_directory(folder);

  CHECK(
      error_of(client.with({.cancel = stop.get_token()}).backup_api().create(folder + "/1")).code ==
      Errc::cancelled);
  CHECK(std::filesystem::is_empty(folder));
  CHECK(value_of(client.monitoring_api().diagnose()).at(0).what ==
        "The diagnosis is incomplete: no leader.");
}

}  // namespace
}  // namespace cluster::test
