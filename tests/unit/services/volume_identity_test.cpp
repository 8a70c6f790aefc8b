// The masters' record of a volume, the copies that agents report, and which one an instance gets.
#include <string>

#include "api/model/format.hpp"
#include "master/controllers/services/evacuation/handover.hpp"
#include "master/controllers/services/volume_reconciliation.hpp"
#include "master/parts/volume_claims.hpp"
#include "master/restored_volumes.hpp"
#include "master/volume_generations.hpp"
#include "tests/unit/services/world.hpp"

namespace cluster::services {
namespace {

using Catch::Contains;

// The masters know generation 2 of the volume "x" on agent a0.
struct CopiesWorld : ServiceWorld {
  CopiesWorld() {
    spec.service = "db";
    spec.stages.front().settings.ordered = true;
    spec.stages.front().settings.volumes = {{.kind = VolumeKind::persistent, .source = "data"}};
  }
  void has(const std::string& agent, const VolumeIdentity& identity) {
    reports.set(
        AgentId(agent),
        to_json(VolumeReport{.copies = {{"db.0.data", {.identity = identity, .exists = true}}}}));
  }
  VolumeFacts facts() const {
    return {.state = state,
            .reports = reports,
            .job = spec,
            .roles = {"*"},
            .instances = 1,
            .is_old_agent = [](const AgentId& agent) { return agent.value() == "a3"; }};
  }
  VolumeHome reconcile() {
    volumes = reconcile_volumes(volumes, facts());
    CHECK(reconcile_volumes(volumes, facts()) == volumes);
    return volumes.homes.at(0);
  }

  JobSpec spec = job("db", "one", 1);
  master::VolumeReports reports;
  ServiceVolumes volumes{
      .homes = {{.volume = "db.0.data", .agent = "a0", .id = "x", .generation = 2}}};
};

struct ForgetfulWorld : CopiesWorld {
  ForgetfulWorld() {
    apply(SetDocument{.name = "masters/restored-log", .value = Bytes(std::string("1"))});
    volumes.service = "db";
    has("a0", own);
    commit_homes();
  }
  void holds(const VolumeIdentity& identity) {
    VolumeReport sent;
    sent.backups[key_of_backups("db.0.data", identity.id)] = {
        .volume = "db.0.data", .identity = identity, .backups = {{.number = 1}}};
    reports.set(AgentId("a2"), to_json(sent));
  }
  VolumeHome commit_homes() {
    const ServiceVolumes before = volumes;
    VolumeHome home = reconcile();
    if (const auto forks = record_forks(before, volumes, facts())) apply(*forks);
    CHECK_FALSE(record_forks(before, volumes, facts()));
    apply(documents::volumes.write("db", volumes, documents::volumes.find(state, "db").revision()));
    return home;
  }
  bool is_conflict(std::uint64_t generation) const {
    return master::is_forked_copy(state, "db.0.data", {.id = "x", .generation = generation});
  }

  VolumeIdentity own{.id = "x", .generation = 2, .created_at = wall};
};

}  // namespace

TEST_CASE_METHOD(ForgetfulWorld, "backups of a newer generation stop an instance", "[identity]") {
  holds({.id = "x", .generation = 3});
  CHECK_THAT(master::why_volumes_are_unconfirmed(state, reports, spec, 0), Contains("backups"));
  CHECK_THAT(commit_homes().problem, Contains("generation 3"));
  reports.remove(AgentId("a2"));
  CHECK(is_disputed(commit_homes()));

  SECTION("until the newest copy returns") {
    has("a1", {.id = "x", .generation = 3});
    CHECK(commit_homes().agent == "a1");
    CHECK(is_conflict(2));
    CHECK_FALSE(is_conflict(3));
  }
  SECTION("or an operator does without it") {
    begin_generation(volumes.homes.front(), VolumeOrigin::chosen);
    CHECK(commit_homes().generation == 4);
    CHECK(is_conflict(3));
  }
  CHECK(commit_homes().problem.empty());
}

TEST_CASE_METHOD(ForgetfulWorld, "backups of another id count only if that volume came later",
                 "[identity]") {
  const int hours = GENERATE(-1, 1);
  holds({.id = "y", .generation = 3, .created_at = own.created_at + std::chrono::hours(hours)});
  CHECK(is_disputed(commit_homes()) == (hours > 0));
}

TEST_CASE_METHOD(ForgetfulWorld, "a copy that no move has marked is left as a conflict",
                 "[identity]") {
  own.superseded_by = GENERATE(0u, 3u);
  has("a0", own);
  has("a1", {.id = "x", .generation = 3});
  CHECK(commit_homes().agent == "a1");
  CHECK(is_conflict(2) == (own.superseded_by == 0));
}

TEST_CASE("an instance waits if its agent has a stale, another or no volume", "[identity]") {
  CopiesWorld world;
  world.has("a0", {.id = "x", .generation = 1});
  CHECK_THAT(world.reconcile().problem, Contains("stale") && Contains("cluster volumes use"));
  world.has("a0", {.id = "y", .generation = 2});
  CHECK_THAT(world.reconcile().problem, Contains("another volume"));
  world.has("a0", {.id = "x", .generation = 2, .role = "b"});
  CHECK_THAT(world.reconcile().problem, Contains("belongs to role b"));
  world.reports.set(AgentId("a0"), "{}");
  CHECK_THAT(world.reconcile().problem, Contains("missing"));

  world.has("a0", {.id = "x", .generation = 3});
  CHECK(world.reconcile() ==
        VolumeHome{.volume = "db.0.data", .agent = "a0", .id = "x", .generation = 3});
}

TEST_CASE("without an order, only older copies with the same id become stale", "[identity]") {
  CopiesWorld world;
  TaskSettings& settings = world.spec.stages.front().settings;
  settings.ordered = false;
  settings.volumes.front().source = "db.0.data";
  world.has("a1", {.id = "x", .generation = 1});
  world.has("a2", {.id = "y", .generation = 1});

  const auto stale = find_stale_copies(world.volumes, world.facts());

  REQUIRE(stale.size() == 1);
  CHECK(stale.front().agent == AgentId("a1"));
}

TEST_CASE("outdated masters wait for the newest generation, and then follow it", "[identity]") {
  CopiesWorld world;
  world.has("a0", {.id = "x", .generation = 2, .superseded_by = 4});
  world.has("a1", {.id = "x", .generation = 3});
  CHECK_THAT(world.reconcile().problem, Contains("start the agent that has generation 4"));

  world.apply(DeclareGone{.agent = AgentId("a0"), .at = world.wall});
  world.reports.remove(AgentId("a0"));
  CHECK(world.reconcile().agent == "a0");

  world.has("a2", {.id = "x", .generation = 4});
  const VolumeHome home = world.reconcile();
  CHECK(home.agent == "a2");
  CHECK(home.generation == 4);
  CHECK(home.must_stop);
  CHECK(home.problem.empty());
}

TEST_CASE("only an operator decides between copies with different histories", "[identity]") {
  CopiesWorld world;
  world.has("a0", {.id = "x", .generation = 2});
  world.has("a1", {.id = "y", .generation = GENERATE(2u, 5u)});
  CHECK_THAT(world.reconcile().problem, Contains("agent a1 has a different copy"));
  CHECK(find_stale_copies(world.volumes, world.facts()).empty());

  SECTION("the other agent's absence decides nothing") {
    world.reports.remove(AgentId("a1"));
    CHECK(is_disputed(world.reconcile()));
  }
  SECTION("a choice makes the other copy stale") {
    begin_generation(world.volumes.homes.front(), VolumeOrigin::chosen);
    CHECK(world.reconcile().problem.empty());
    CHECK(find_stale_copies(world.volumes, world.facts()).size() == 1);
  }
  SECTION("removing the other copy ends the conflict") {
    world.reports.set(AgentId("a1"), "{}");
    CHECK(world.reconcile().problem.empty());
  }
}

TEST_CASE("a volume is found at an agent with a new id once the old one is gone", "[identity]") {
  CopiesWorld world;
  const bool is_current = GENERATE(true, false);
  world.has("a1", {.id = "x", .generation = is_current ? 2u : 1u});
  CHECK(world.reconcile().agent == "a0");

  world.apply(DeclareGone{.agent = AgentId("a0"), .at = world.wall});

  CHECK(world.reconcile().agent == (is_current ? "a1" : ""));
  CHECK_THAT(world.reconcile().note, Contains(is_current ? "found on agent a1" : "empty volume"));
}

TEST_CASE("masters that do not know a volume take it over, unless it is another role's",
          "[identity]") {
  CopiesWorld world;
  world.volumes = {};
  world.has("a1", {.id = "x", .generation = 3, .role = "*"});
  world.has("a2", {.id = "y", .generation = 7, .role = "b"});

  CHECK(world.reconcile().agent == "a1");
  CHECK(world.reconcile().generation == 3);
}

TEST_CASE("a volume of a release is adopted, and its leftovers become stale", "[identity]") {
  CopiesWorld world;
  world.volumes.homes = {{.volume = "db.0.data", .agent = "a0"}};
  world.has("a0", {.id = "x"});
  world.has("a1", {.id = "y"});

  CHECK(world.reconcile() ==
        VolumeHome{.volume = "db.0.data", .agent = "a0", .id = "x", .generation = 1});
  CHECK(find_stale_copies(world.volumes, world.facts()).at(0).agent == AgentId("a1"));
}

TEST_CASE("an upgraded agent keeps what its instance has written since it began empty",
          "[identity]") {
  CopiesWorld world;
  world.volumes.homes.front().agent = "a3";
  begin_generation(world.volumes.homes.front(), VolumeOrigin::empty);

  const VolumeClaim claim = claim_of(world.reconcile(), {}, "*", {"*"});

  CHECK_FALSE(
      admit_claim("db.0.data", claim, {.identity = {.id = "y"}, .exists = true}).value().is_new);
}

TEST_CASE("a repeated claim for an empty volume sets a copy aside only once", "[identity]") {
  const VolumeClaim claim{.generation = 3, .origin = VolumeOrigin::empty};
  const auto first =
      admit_claim("v", claim, {.identity = {.id = "x", .generation = 1}, .exists = true});
  CHECK(first.value().is_new);
  CHECK_FALSE(
      admit_claim("v", claim, {.identity = first->identity, .exists = true}).value().is_new);
}

TEST_CASE("a framework's request destroys no younger volume, nor another role's", "[identity]") {
  CopiesWorld world;
  OperationRecord destroy;
  destroy.kind = OperationRecord::Kind::destroy_volume;
  destroy.agent = AgentId("a0");
  destroy.volume.id = VolumeId("db.0.data");
  destroy.volume.holders = {Holder{.role = "a"}};
  destroy.since = world.wall;
  const auto problem = [&] { return master::problem_of_volume_operation(world.reports, destroy); };

  world.has("a0", {.role = "a", .created_at = world.wall});
  CHECK(problem().empty());
  world.has("a0", {.role = "a", .created_at = world.wall + std::chrono::minutes(1)});
  CHECK_THAT(problem(), Contains("created after this request"));
  world.has("a0", {.role = "b"});
  CHECK_THAT(problem(), Contains("role b"));
}

TEST_CASE("an empty volume that was given up before its first report is no rival", "[identity]") {
  CopiesWorld world;
  begin_generation(world.volumes.homes.front(), VolumeOrigin::empty);
  SECTION("its agent was unreachable") { give_up(world.volumes.homes.front(), "was unreachable"); }
  SECTION("its disk has a new agent") {
    world.apply(DeclareGone{.agent = AgentId("a0"), .at = world.wall});
  }

  world.has("a1", {.id = "y", .generation = 3});

  const VolumeHome home = world.reconcile();
  CHECK(home.problem == "");
  CHECK(home.agent == "a1");
  CHECK(home.id == "y");
}

TEST_CASE("restored masters launch nothing while their record is behind a report", "[identity]") {
  CopiesWorld world;
  world.apply(BeginTerm{.term = 1, .leader = NodeId(1), .cluster = ClusterUid(1)});
  world.apply(BeginTerm{.term = 2, .leader = NodeId(1), .cluster = ClusterUid(2)});
  world.apply(documents::volumes.write("db", world.volumes, 0));
  const auto why = [&] {
    return master::why_volumes_are_unconfirmed(world.state, world.reports, world.spec, 0);
  };
  world.has("a1", {.id = "x", .generation = 1, .superseded_by = 2});
  CHECK(why() == "");

  SECTION("an agent has a newer copy") { world.has("a1", {.id = "x", .generation = 3}); }
  SECTION("an agent was told of one") { world.has("a1", {.id = "x", .superseded_by = 3}); }
  world.reports.remove(AgentId("a1"));
  CHECK_THAT(why(), Contains("agent a1 knows a newer generation"));

  world.apply(DeclareGone{.agent = AgentId("a1"), .at = world.wall});
  CHECK(why() == "");
}

TEST_CASE("a volume is evacuated with its id before its first use after a move", "[identity]") {
  CopiesWorld world;
  begin_generation(world.volumes.homes.front(), VolumeOrigin::chosen);
  world.apply(documents::volumes.write("db", world.volumes, 0));
  world.has("a0", {.id = "y", .superseded_by = GENERATE(0u, 2u)});
  const EvacuationFacts facts{world.state,
                              jobs::Homes(world.state),
                              jobs::ledger_of_bookings(world.state),
                              ServiceTuning(),
                              {},
                              StatusOf(),
                              IsConnected(),
                              AgentNews{.volumes = &world.reports}};
  const VolumeUsers users(world.state);

  const SurveyedSet found = survey_agent(facts, users, {}, *world.state.find(AgentId("a0"))).at(0);
  const auto identities = next_identities(facts, users, AgentId("a0"), found.set);

  CHECK(found.obstacle == "");
  CHECK(identities.at("db.0.data").id == "x");
  CHECK(identities.at("db.0.data").generation == 4);
}

}  // namespace cluster::services
