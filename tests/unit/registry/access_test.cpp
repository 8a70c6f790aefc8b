// Tests permissions in the masters' state: who may do what, and who can change that.
#include "api/model/format.hpp"
#include "base/bytes/sha256.hpp"
#include "master/state/access_control.hpp"
#include "master/state/access_objects.hpp"
#include "tests/unit/registry/world.hpp"

using namespace cluster;
using namespace cluster::test;
using Catch::Contains;
using registry::AccessControl;

namespace {

SetGrant grant(std::string principal, std::vector<std::string> rights, std::string role = {},
               std::string job = {}) {
  return {.grant = {.principal = std::move(principal),
                    .role = std::move(role),
                    .job = std::move(job),
                    .rights = std::move(rights),
                    .set_at = wall(5),
                    .set_by = "alice"}};
}

AddToken token(std::string id, std::string secret, std::int64_t expires = 1000) {
  Sha256 sum;
  sum.add(secret);
  return {.token = {.id = std::move(id),
                    .principal = "ci",
                    .groups = {"build"},
                    .hash = sum.bytes(),
                    .expires_at = wall(expires)}};
}

const Caller alice{.name = "alice"};
const Caller bob{.name = "bob"};

}  // namespace

TEST_CASE("a new cluster belongs to its owner, and an upgraded one to all its users",
          "[registry][access]") {
  const bool is_upgraded = GENERATE(false, true);
  ClusterState state;
  const auto apply = [&](const ClusterCommand& command) {
    state.apply(state.applied().plus(1), command);
  };
  if (is_upgraded) apply(RaiseFormat{.format = 12});
  apply(RaiseFormat{.format = registry::format_of_safe_defaults});
  const AccessControl access(state);

  CHECK(access.allows({.name = "admin"}, Right::permissions, {}));
  CHECK(access.allows({.name = "local"}, Right::permissions, {}));
  CHECK(access.allows(bob, Right::permissions, {}) == is_upgraded);
  CHECK(access.allows({.name = "agent:a"}, Right::ingress, {}) == is_upgraded);
  CHECK_FALSE(access.allows({.name = "agent:a"}, Right::members, {}));

  apply(grant("alice", {"admin"}));
  apply(RemoveGrant{"alice"});
  CHECK_FALSE(access.allows(bob, Right::view, {}));
}

TEST_CASE("the first grant gives somebody the permissions, and the last admin remains",
          "[registry][access]") {
  World world;
  const AccessControl access(world.state);
  CHECK(access.allows({}, Right::permissions, {}));
  CHECK(access.rights_of({}).allows(Right::kill, {.job = "j"}));
  CHECK_THAT(world.refusal(grant("bob", {"view"})),
             Contains("first give somebody the right admin"));
  CHECK_THAT(world.refusal(grant("bob", {"admin"}, "web")), Contains("nobody could change"));

  CHECK(world.kinds(grant("alice", {"admin"})) == Kinds{Kind::access_changed});
  CHECK(access.has_grants());
  CHECK(access.allows(alice, Right::kill, {.role = "web"}));
  CHECK_FALSE(access.allows(bob, Right::view, {}));
  CHECK_FALSE(access.allows({}, Right::view, {}));
  CHECK(access.allows({.is_trusted = true}, Right::members, {}));

  world.apply(grant("bob", {"viewer"}));
  CHECK_THAT(world.refusal(RemoveGrant{"alice"}), Contains("nobody could change permissions"));
  CHECK_THAT(world.refusal(grant("alice", {"viewer"})), Contains("nobody could change"));
  world.apply(RemoveGrant{"bob"});
  world.apply(RemoveGrant{"alice"});
  CHECK(access.allows({.name = "admin"}, Right::members, {}));
}

TEST_CASE("a grant gives its rights for its role with the subroles, and for its jobs",
          "[registry][access]") {
  World world;
  world.apply(grant("alice", {"admin"}));
  world.apply(grant("bob", {"developer"}, "web"));
  world.apply(grant("bob", {"kill"}, "", "build-*"));
  world.apply(grant("group:ops", {"agents"}));
  world.apply(grant("*", {"view"}, "open"));
  SetGrant as = grant("bob", {"run-as"}, "batch");
  as.grant.users = {"www-data"};
  world.apply(as);

  struct Row {
    Caller caller;
    Right right;
    AccessObject object;
    bool is_allowed;
  };
  world.apply(grant("dora", {"run"}, "", "shop"));
  const Caller dora{.name = "dora"};
  const Caller of_ops{.name = "carol", .groups = {"ops"}};
  for (const Row& row :
       std::vector<Row>{{bob, Right::kill, {.role = "web", .job = "f"}, true},
                        {bob, Right::kill, {.role = "web/front", .job = "f"}, true},
                        {bob, Right::kill, {.role = "website", .job = "f"}, false},
                        {bob, Right::agents, {.role = "web"}, false},
                        {bob, Right::kill, {.job = "build-7"}, true},
                        {bob, Right::run, {.job = "build-7"}, false},
                        // The versions of a service belong to it, and the runs of a schedule.
                        {dora, Right::run, {.job = "shop"}, true},
                        {dora, Right::run, {.job = "shop.12"}, true},
                        {dora, Right::run, {.job = "shop.20260131T020000Z"}, true},
                        {dora, Right::run, {.job = "shop.20260131T0200000"}, false},
                        {dora, Right::run, {.job = "shop.x1"}, false},
                        {dora, Right::run, {.job = "shop.1.2"}, false},
                        {dora, Right::run, {.role = "*", .job = "shop.12"}, false},
                        {dora, Right::run, {.role = "eng", .job = "shop.12", .is_job = true}, true},
                        {bob, Right::kill, {}, false},
                        {bob, Right::run_as, {.role = "batch", .user = "www-data"}, true},
                        {bob, Right::run_as, {.role = "batch", .user = "root"}, false},
                        {of_ops, Right::agents, {}, true},
                        {of_ops, Right::permissions, {}, false},
                        // Nobody gets the rights of a group by being called like one.
                        {{.name = "group:ops"}, Right::agents, {}, false},
                        {{}, Right::view, {.role = "open"}, true},
                        {{}, Right::view, {.role = "web"}, false}}) {
    CAPTURE(row.caller.name, to_string(row.right), row.object.role, row.object.job);
    const AccessControl access(world.state);
    CHECK(access.allows(row.caller, row.right, row.object) == row.is_allowed);
    CHECK(access.rights_of(row.caller).allows(row.right, row.object) == row.is_allowed);
    CHECK(access.refusal(row.caller, row.right, row.object).empty() == row.is_allowed);
  }
  const AccessControl access(world.state);
  CHECK(access.rights_of(bob).allows_some(Right::kill));
  CHECK_FALSE(access.rights_of(bob).allows_some(Right::members));
  CHECK_THAT(
      access.refusal(bob, Right::agents, {}),
      Contains("bob lacks the right \"agents\"") && Contains("cluster rights grant bob agents"));
}

TEST_CASE("a refusal does not tell whose a hidden job is", "[registry][access]") {
  World world;
  world.apply(grant("alice", {"admin"}));
  world.apply(grant("bob", {"developer"}, "web"));
  world.apply(grant("carol", {"view"}));
  const AccessControl access(world.state);
  const AccessObject hidden{.role = "ops", .job = "j", .is_job = true};
  const AccessObject missing{.job = "j", .is_job = true};
  CHECK(access.refusal(bob, Right::run, hidden) == access.refusal(bob, Right::run, missing));
  CHECK_THAT(access.refusal(bob, Right::run, missing),
             Contains("bob lacks the right \"run\" for job j, but has it for role web; "));
  CHECK_THAT(access.refusal({.name = "carol"}, Right::run, hidden),
             Contains("lacks the right \"run\" for role ops and job j; "));
}

TEST_CASE("a wrong grant is refused with what would be right", "[registry][access]") {
  World world;
  world.apply(grant("alice", {"admin"}));
  CHECK_THAT(world.refusal(grant("bob", {"fly"})),
             Contains("no right \"fly\"; choose from viewer"));
  CHECK_THAT(world.refusal(grant("bob", {})), Contains("at least one right"));
  CHECK_THAT(world.refusal(grant("", {"view"})), Contains("the principal must have"));
  CHECK_THAT(world.refusal(grant("a b", {"view"})), Contains("without spaces"));
  CHECK_THAT(world.refusal(RemoveGrant{"nobody"}), Contains("no such grant"));
}

TEST_CASE("a token says who its holder is, until it expires or is removed", "[registry][access]") {
  World world;
  world.apply(token("t1", "secret"));
  const AccessControl access(world.state);
  const auto holder = [&](std::string text, std::int64_t now = 10) {
    return access.identify({.name = "alice", .token = std::move(text), .from = "10.0.0.9"},
                           wall(now));
  };
  const auto caller = holder(registry::make_token("t1", "secret"));
  REQUIRE(caller);
  CHECK(*caller == Caller{.name = "ci", .groups = {"build"}, .from = "10.0.0.9"});
  for (const char* wrong : {"cluster_t1_secre", "cluster_t1_secret2", "cluster_t2_secret",
                            "cluster_t1_", "cluster__secret", "cluster_", "t1_secret", "x"}) {
    CAPTURE(wrong);
    const auto refused = holder(wrong);
    REQUIRE_FALSE(refused);
    CHECK(refused.error().code == Errc::permission);
  }
  CHECK_THAT(holder(registry::make_token("t1", "secret"), 1000).error().context,
             Contains("has expired"));
  CHECK_THAT(world.refusal(token("t1", "other")), Contains("a token with this id"));
  world.apply(RemoveToken{"t1"});
  CHECK_THAT(holder(registry::make_token("t1", "secret")).error().context, Contains("not known"));
  AddToken of_group = token("t3", "x");
  of_group.token.principal = "group:ops";
  CHECK_THAT(world.refusal(of_group), Contains("no colon"));
}

TEST_CASE("of too many tokens those that expire first make room", "[registry][access][limits]") {
  World world(RegistryLimits{.grants_max = 1, .tokens_max = 2});
  world.apply(token("a", "x", 30));
  world.apply(token("b", "x", 20));
  world.apply(token("c", "x", 40));
  CHECK(world.state.tokens().size() == 2);
  CHECK_FALSE(world.state.tokens().contains("b"));
  world.apply(grant("alice", {"admin"}));
  CHECK_THAT(world.refusal(grant("bob", {"view"})), Contains("1 grants already"));
}

TEST_CASE("an agent that invents authors cannot flush the audit trail", "[registry][audit]") {
  World world(RegistryLimits{.audit_kept = 40});
  world.apply(RaiseFormat{.format = 12});
  for (int i = 0; i < 10; ++i) world.apply(audited("alice", "change", wall(7), NoChange()));

  for (int i = 0; i < 200; ++i) {
    world.apply(RecordRefusal{
        {.at = wall(7), .who = "user" + std::to_string(i), .what = "remove volume v on agent a"}});
  }

  for (std::size_t i = 0; i < 10; ++i) CHECK(world.state.audit()[i].who == "alice");
}

TEST_CASE("from format 12, a flood evicts its author's audit rows and marks the gaps",
          "[registry][audit]") {
  const std::uint32_t format = GENERATE(11U, 12U);
  World world(RegistryLimits{.audit_kept = 20});
  world.apply(RaiseFormat{.format = format});
  const auto change = [&](const std::string& who) {
    world.apply(audited(who, "change", wall(7), NoChange()));
    REQUIRE(world.state.digest() == registry::recompute_digest(world.state));
  };
  std::uint64_t previous = world.state.applied().value();
  for (int i = 0; i < 3; ++i) change("alice");

  for (int i = 0; i < 30; ++i) {
    change("cluster:client:bob");
    change("bob (token " + std::to_string(i) + ")");
    change("task t" + std::to_string(i) + " of bob");
    change("10.0.0.1:" + std::to_string(i));
  }

  CHECK((world.state.audit()[2].who == "alice") == (format == 12));
  for (const AuditRecord& row : world.state.audit()) {
    CHECK(row.last_evicted == (format == 12 && row.position > previous + 1 ? row.position - 1 : 0));
    previous = row.position;
  }
  if (format == 11) world.apply(RaiseFormat{.format = 12});
  CHECK((world.state.audit().front().last_evicted != 0) == (format == 11));
}

TEST_CASE("refused requests can't push changes out of the audit trail", "[registry][access]") {
  World world(RegistryLimits{.audit_kept = 10});
  world.apply(RaiseFormat{.format = 8});
  const auto refusal = [](std::int64_t at) {
    return RecordRefusal{.row = {.at = wall(at), .who = "bob", .what = "kill", .refused = "no"}};
  };
  for (int i = 0; i < 8; ++i) {
    world.apply(audited("alice", "weight", wall(7), SetWeight{"eng", Scalar::whole(2)}));
  }
  for (int i = 0; i < 50; ++i) {
    world.apply(refusal(9));
    REQUIRE(world.state.audit().size() <= 10);
    REQUIRE(world.state.digest() == registry::recompute_digest(world.state));
  }
  const auto is_change = [](const AuditRecord& row) { return row.refused.empty(); };
  CHECK(std::count_if(world.state.audit().begin(), world.state.audit().end(), is_change) >= 7);
}

TEST_CASE("the audit trail forgets what is older than a year, but not all of it at once",
          "[registry][access]") {
  World world;
  world.apply(RaiseFormat{.format = 8});
  const auto change = [&](std::int64_t days) {
    const WallTime at = wall(0) + std::chrono::hours(24 * days);
    world.apply(audited("alice", "weight", at, SetWeight{"eng", Scalar::whole(2)}));
  };
  for (int i = 0; i < 6; ++i) change(1);
  change(366);
  CHECK(world.state.audit().size() == 7);
  // A clock that is wrong once costs two rows.
  change(100'000);
  CHECK(world.state.audit().size() == 6);
  change(367);
  CHECK(world.state.audit().size() == 5);
  CHECK(world.state.digest() == registry::recompute_digest(world.state));
}

TEST_CASE("a task's settings need rights to its users and its secrets", "[registry][access]") {
  TaskSettings settings;
  settings.user = "www-data";
  settings.containers = {{.name = "proxy", .user = "33"}, {.name = "plain"}};
  settings.secrets = {{.name = "web/db-password", .variable = "P"}};
  const auto needs = registry::needs_of(settings, registry::object_of(JobId("j")));
  const auto as = [](std::string user) {
    return registry::AccessNeed{Right::run_as,
                                {.job = "j", .user = std::move(user), .is_job = true}};
  };
  CHECK(needs == std::vector<registry::AccessNeed>{
                     as("www-data"), as("33"), {Right::secrets, {.role = "web/db-password"}}});
}
