// Tests idempotency keys and expected revisions at the leader.
#include "api/model/format.hpp"
#include "api/wire/admin_messages.hpp"
#include "base/random.hpp"
#include "master/state/revisions.hpp"
#include "tests/unit/operator/tool_world.hpp"

namespace cluster::operators::test {
namespace {

class GuardWorld : public ToolWorld {
 public:
  void change(wire::AdminBody body, wire::ChangeGuard guard, const std::string& user = "alice") {
    send_request({.body = std::move(body),
                  .who = user,
                  .cancel = {},
                  .caller = {.name = user},
                  .guard = std::move(guard)});
  }
  Errc commit(wire::AdminBody body, wire::ChangeGuard guard = {},
              const std::string& user = "alice") {
    change(std::move(body), std::move(guard), user);
    apply_requests();
    const auto error = outcome();
    return error ? error->code : Errc::ok;
  }
  std::uint64_t revision() const { return state.documents().get("service/web")->revision; }
  std::uint32_t instances() const {
    return parse_service_record(state.documents().get("service/web")->value.view())->instances;
  }
};

wire::ChangeGuard keyed(std::string key) { return {.key = std::move(key), .is_users_key = true}; }
wire::ChangeGuard at_revision(std::uint64_t revision) {
  return {.has_revision = true, .revision = revision};
}

wire::DeployRequest web_version(const char* argument) {
  StageSpec stage{.name = "main", .resources = resources("cpus:1;mem:10")};
  stage.command.argv = {"sleep", argument};
  return {.job = {.name = "web", .kind = JobKind::service, .stages = {stage}}, .settings = {}};
}
wire::ChangeServiceRequest scale_web(std::uint32_t instances) {
  return {.name = "web", .number = instances};
}
wire::SetWeightRequest team_weight(std::int64_t weight) {
  return {.role = "team", .weight = Scalar::whole(weight)};
}

}  // namespace

TEST_CASE("a later leader answers a repeated change with its first response",
          "[operator][guards]") {
  GuardWorld world;
  wire::DeployRequest first = web_version("1");
  first.wants_version = true;
  world.change(first, keyed("k"));
  world.apply_requests();
  const auto response = world.response<wire::Deployed>();
  REQUIRE(world.commit(web_version("2")) == Errc::ok);

  world.lead_again();
  first.job.id = JobId("parsed-again");
  world.change(first, keyed("k"));

  CHECK(world.proposed.empty());
  CHECK(world.response<wire::Deployed>() == response);
}

TEST_CASE("an idempotency key outlasts its row of the audit trail for a day",
          "[operator][guards]") {
  GuardWorld world;
  REQUIRE(world.commit(team_weight(2), keyed("k")) == Errc::ok);
  REQUIRE(world.commit(team_weight(3), keyed("cluster-retry:1")) == Errc::ok);
  CHECK(world.state.receipts().size() == 2);
  const Audited other = audited("bob", "another change", world.at.wall + 24h, NoChange());
  for (std::size_t i = 0; i < RegistryLimits().audit_kept; ++i) world.apply(other);
  CHECK(world.state.receipts().size() == 1);

  world.lead_again();

  CHECK(world.commit(team_weight(2), keyed("k")) == Errc::ok);
  CHECK(world.state.roles().get("team")->weight == Scalar::whole(3));
}

TEST_CASE("a change that a concurrent one has made needless keeps its key", "[operator][guards]") {
  GuardWorld world;
  REQUIRE(world.commit(web_version("1")) == Errc::ok);
  world.change(scale_web(2), {});
  world.change(scale_web(2), keyed("k"));
  world.apply_requests();
  world.responses.clear();
  REQUIRE(world.commit(scale_web(7)) == Errc::ok);

  CHECK(world.commit(scale_web(2), keyed("k")) == Errc::ok);
  CHECK(world.instances() == 7);
}

TEST_CASE("a receipt shows its row only to a caller who may view it", "[operator][guards]") {
  GuardWorld world;
  world.apply(SetGrant{{.principal = "alice", .rights = {"admin"}}});
  world.apply(SetGrant{{.principal = "bob", .rights = {"agents"}}});
  wire::ChangeGuard guard = keyed("k");
  guard.wish = wire::ReceiptWish{.wants_row = true};

  for (const std::string user : {"alice", "bob"}) {
    world.change(wire::GetReceipt{.key = "k"}, {}, user);
    CHECK(world.response<wire::Receipt>() == wire::Receipt());
    world.change(team_weight(2), guard, user);
    world.apply_requests();
    CHECK(world.response<wire::Receipt>().row.roles.empty() == (user == "bob"));
  }
}

TEST_CASE("an idempotency key still applies after the client was upgraded", "[operator][guards]") {
  GuardWorld world;
  wire::DeployRequest request = web_version("1");
  REQUIRE(world.commit(request, keyed("k")) == Errc::ok);

  request.job.stages.front().assumed_resources = request.job.stages.front().resources;
  request.job.host_network_stages = {"main"};

  CHECK(world.commit(request, keyed("k")) == Errc::ok);
}

TEST_CASE("a repeated change that had nothing to do undoes no later one", "[operator][guards]") {
  GuardWorld world;
  REQUIRE(world.commit(web_version("1")) == Errc::ok);
  REQUIRE(world.commit(scale_web(1), keyed("k")) == Errc::ok);
  REQUIRE(world.commit(scale_web(7)) == Errc::ok);

  CHECK(world.commit(scale_web(1), keyed("k")) == Errc::ok);
  CHECK(world.instances() == 7);
}

TEST_CASE("an idempotency key belongs to one user and one successful change",
          "[operator][guards]") {
  GuardWorld world;
  CHECK(world.commit(scale_web(2), keyed("k")) == Errc::not_found);
  REQUIRE(world.commit(web_version("1")) == Errc::ok);
  CHECK(world.commit(scale_web(2), keyed("k")) == Errc::ok);
  CHECK(world.commit(scale_web(3), keyed("k")) == Errc::invalid_argument);
  CHECK(world.instances() == 2);
  CHECK(world.commit(scale_web(3), keyed("k"), "bob") == Errc::ok);
  CHECK(world.instances() == 3);
}

TEST_CASE("of two concurrent changes that expect one revision, only the first is applied",
          "[operator][guards]") {
  GuardWorld world;
  REQUIRE(world.commit(web_version("1"), at_revision(0)) == Errc::ok);
  CHECK(world.commit(web_version("2"), at_revision(0)) == Errc::conflict);
  REQUIRE(world.commit(team_weight(9), at_revision(0)) == Errc::ok);
  const std::uint64_t of_role = registry::revision_of(*world.state.roles().get("team"));

  for (const std::uint32_t number : {2U, 3U}) {
    world.change(scale_web(number), at_revision(world.revision()));
    world.change(team_weight(number), at_revision(of_role));
  }
  world.apply_requests();

  REQUIRE(world.responses.size() == 4);
  CHECK(world.responses[2].get<wire::Failure>().error.code == Errc::conflict);
  CHECK(world.responses[3].get<wire::Failure>().error.code == Errc::conflict);
  CHECK(world.instances() == 2);
  CHECK(world.state.roles().get("team")->weight == Scalar::whole(2));
}

TEST_CASE("a guard that cannot be respected fails the change", "[operator][guards]") {
  CHECK(GuardWorld().commit(wire::RemoveTokenRequest{"t"}, at_revision(1)) ==
        Errc::invalid_argument);
}

TEST_CASE("a receipt does not hold the secret of a token", "[operator][guards]") {
  GuardWorld world;
  Random random(1);
  world.requests.emplace(world.state, world.limits, nullptr, [&] { return random.next(); });
  const wire::MakeTokenRequest make{
      .principal = "ci", .groups = {}, .lifetime = 1h, .description = {}};
  world.change(make, keyed("k"));
  world.apply_requests();
  const std::string token = world.response<wire::TokenAnswer>().token;

  const ChangeReceipt receipt = world.state.audit().rbegin()->receipt.value_or(ChangeReceipt());
  CHECK(receipt.response.view().find(token.substr(token.size() - 8)) == std::string_view::npos);
  CHECK(world.commit(make, keyed("k")) == Errc::already_exists);
  CHECK(world.state.tokens().size() == 1);
}

TEST_CASE("each change is applied once under repetitions and failovers", "[operator][guards]") {
  const auto seed = GENERATE(range(1U, 21U));
  CAPTURE(seed);
  Random random(seed);
  GuardWorld world;
  constexpr std::uint64_t changes = 20;
  std::size_t sent = 0;
  const auto send = [&](std::uint64_t number) {
    ++sent;
    world.change(team_weight(static_cast<std::int64_t>(number) + 2),
                 {.key = std::to_string(number)});
  };

  for (int step = 0; step < 200; ++step) {
    send(random.below(changes));
    if (!world.proposed.empty() && random.below(3) == 0) world.apply_one();
    if (random.below(15) == 0) world.lead_again();
  }
  for (std::uint64_t number = 0; number < changes; ++number) send(number);
  world.apply_requests();

  CHECK(world.state.audit().size() == changes);
  CHECK(world.responses.size() == sent);
}

}  // namespace cluster::operators::test
