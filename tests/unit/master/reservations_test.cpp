// Tests reservations and volumes: who is offered them, and what frameworks and operators change.
#include <set>

#include "base/task/task_needs.hpp"
#include "master/invariants.hpp"
#include "tests/unit/master/world.hpp"

namespace cluster::master::test {
namespace {

using Operation = OperationRecord;

const Holders eng{{.role = "eng"}};

class Reserving : public World {
 public:
  Reserving() { its_agent = register_agent(); }

  SessionId register_agent() {
    const SessionId session = open(Lane::agent);
    auto request = description("a", "cpus:4;mem:1000;disk:100");
    for (const std::string& need : all_needs()) request.features.push_back({.name = need});
    agent_says(session, request);
    apply_all();
    return session;
  }
  SessionId subscribe(const std::string& id, const std::string& role, bool takes_reserved = true) {
    const SessionId session = open(Lane::scheduler);
    scheduler_says(session, wire::Subscribe{.framework = FrameworkId(id),
                                            .name = "test",
                                            .role = role,
                                            .failover_timeout = 1min,
                                            .takes_reserved = takes_reserved});
    apply_all();
    return session;
  }

  static wire::OfferOperation change(Operation::Kind kind, const std::string& what,
                                     const std::string& id = "o") {
    return {
        .is_told = true,
        .operation = {.id = OperationId(id), .kind = kind, .reservation = {eng, resources(what)}}};
  }
  static wire::OfferOperation change(Operation::Kind kind, const Volume& volume,
                                     std::uint32_t before = 0) {
    return {.before = before,
            .operation = {
                .id = OperationId("of-" + volume.id.value()), .kind = kind, .volume = volume}};
  }
  void perform_on(SessionId framework, OfferId offer, std::vector<wire::OfferOperation> all) {
    scheduler_says(framework,
                   wire::Accept{.offers = {offer}, .refuse = 0s, .operations = std::move(all)});
    apply_all();
  }
  std::string problem() const { return broken_invariant(core->parts()); }
  const AgentRecord& record() const { return *state.find(AgentId("a")); }

  SessionId its_agent;
};

const Volume data{.id = VolumeId("v"), .holders = eng, .disk = Scalar::whole(20), .target = "d"};

}  // namespace

TEST_CASE("what a framework reserves is offered to its role and those within it alone",
          "[master][reservations]") {
  Reserving world;
  const SessionId framework = world.subscribe("f", "eng");
  world.perform_on(framework, world.offers(framework).at(0).id,
                   {world.change(Operation::Kind::reserve, "cpus:2")});

  const auto updates = world.heard<wire::OperationUpdate>(framework);
  REQUIRE(updates.size() == 1);
  CHECK(updates[0].is_kept);
  CHECK(updates[0].operation.state == Operation::State::finished);
  CHECK(world.problem() == "");
  const auto offers = world.offers(framework);
  REQUIRE(offers.size() == 1);
  CHECK(offers[0].resources == resources("cpus:2;mem:1000;disk:100"));
  CHECK(offers[0].reserved == std::vector<Reservation>{{eng, resources("cpus:2")}});
  CHECK(world.problem() == "");

  world.scheduler_says(framework, wire::Decline{{offers[0].id}, 1h});
  const auto of_others = world.offers(world.subscribe("g", "ops"));
  REQUIRE(of_others.size() == 1);
  CHECK(of_others[0].resources == resources("cpus:2;mem:1000;disk:100"));
  CHECK(of_others[0].reserved.empty());
  CHECK(world.offers(world.subscribe("h", "eng/web", false)).empty());
  const auto within = world.offers(world.subscribe("i", "eng/web"));
  REQUIRE(within.size() == 1);
  CHECK(within[0].resources.empty());
  CHECK(within[0].reserved == offers[0].reserved);
  CHECK(world.offers(framework).empty());

  SECTION("the role has them, whether it uses them or not") {
    const std::vector<RoleUse> uses = world.core->allocator().role_uses();
    const auto use = std::ranges::find(uses, "eng", &RoleUse::role);
    REQUIRE(use != uses.end());
    CHECK(use->used == resources("cpus:2"));
  }
  SECTION("the result is repeated until the framework acknowledges it") {
    world.hang_up(framework);
    const SessionId back = world.subscribe("f", "eng");
    CHECK(world.heard<wire::OperationUpdate>(back).size() == 1);
    world.scheduler_says(back, wire::OperationAcknowledgement{OperationId("o")});
    world.apply_all();
    CHECK(world.state.operations().empty());
  }
  SECTION("a new leader knows them") {
    world.lead();
    world.register_agent();
    const auto again = world.offers(world.subscribe("f", "eng"));
    REQUIRE(again.size() == 1);
    CHECK(again[0].resources == offers[0].resources);
    CHECK(again[0].reserved == offers[0].reserved);
    CHECK(world.problem() == "");
  }
}

TEST_CASE("a task starts on what the same call reserves and creates, and leaves its volume",
          "[master][reservations]") {
  Reserving world;
  const SessionId framework = world.subscribe("f", "eng");
  wire::Accept call{.offers = {world.offers(framework).at(0).id},
                    .tasks = {wire::encode(task_spec("t"))},
                    .refuse = 0s,
                    .details = {{.reserved = {{eng, resources("cpus:1")}}, .volumes = {data.id}}}};
  call.operations = {world.change(Operation::Kind::reserve, "cpus:1;disk:50"),
                     world.change(Operation::Kind::create_volume, data)};
  world.scheduler_says(framework, call);
  world.apply_all();

  CHECK(world.heard<wire::RunTask>(world.its_agent).size() == 1);
  CHECK(world.problem() == "");
  const auto rest = world.offers(framework);
  REQUIRE(rest.size() == 1);
  CHECK(rest[0].resources == resources("cpus:3;mem:900;disk:50"));
  CHECK(rest[0].reserved == std::vector<Reservation>{{eng, resources("disk:30")}});
  CHECK(rest[0].volumes.empty());

  world.update(world.its_agent, TaskState::finished, 1);
  world.apply_all();
  CHECK(world.problem() == "");
  const auto freed = world.offers(framework);
  REQUIRE(freed.size() == 1);
  CHECK(freed[0].resources == resources("mem:100"));
  CHECK(freed[0].reserved == std::vector<Reservation>{{eng, resources("cpus:1")}});
  REQUIRE(freed[0].volumes.size() == 1);
  CHECK(freed[0].volumes[0].id == data.id);

  SECTION("another task gets the volume, but only with the offer") {
    TaskSpec spec = task_spec("u", "mem:50");
    spec.settings.volumes = {{.kind = VolumeKind::persistent, .source = "v", .target = "/d"}};
    world.accept(framework, rest[0].id, {spec});
    const auto refused = world.heard<wire::Update>(framework);
    CHECK(refused.back().status.state == TaskState::error);
    CHECK(refused.back().status.message == "volume v is reserved for role eng");

    world.scheduler_says(framework, wire::Accept{.offers = {freed[0].id},
                                                 .tasks = {wire::encode(spec)},
                                                 .refuse = 0s,
                                                 .details = {{.volumes = {data.id}}}});
    world.apply_all();
    CHECK(world.heard<wire::RunTask>(world.its_agent).size() == 1);
    CHECK(world.problem() == "");
  }
  SECTION("its disk is free at once when it is destroyed, and the agent deletes the data") {
    world.perform_on(framework, freed[0].id,
                     {world.change(Operation::Kind::destroy_volume, data),
                      world.change(Operation::Kind::unreserve, "cpus:1;disk:20", "o2")});
    CHECK(world.record().reservations == std::vector<Reservation>{{eng, resources("disk:30")}});
    CHECK(world.heard<wire::RemoveAgentVolume>(world.its_agent) ==
          std::vector<wire::RemoveAgentVolume>{{"v"}});
    const auto back = world.offers(framework);
    REQUIRE(back.size() == 1);
    CHECK(back[0].resources == resources("cpus:1;mem:100;disk:20"));
    CHECK(world.problem() == "");

    world.agent_says(world.its_agent, wire::VolumeRemoval{"v", "the disk is broken"});
    CHECK(world.proposed.empty());
    world.agent_says(world.its_agent, wire::VolumeRemoval{"v", ""});
    world.apply_all();
    CHECK(world.record().volumes.empty());
  }
}

TEST_CASE("an operation that cannot be done is refused, and the offer comes back",
          "[master][reservations]") {
  Reserving world;
  const SessionId framework = world.subscribe("f", "eng");
  const wire::Offer offer = world.offers(framework).at(0);
  wire::OfferOperation wrong = world.change(Operation::Kind::reserve, "cpus:5");
  SECTION("too much") {}
  SECTION("for another role") {
    wrong.operation.reservation = {{{.role = "ops"}}, resources("cpus:1")};
  }
  SECTION("nothing is reserved") { wrong = world.change(Operation::Kind::unreserve, "cpus:1"); }
  SECTION("an id that the log does not take") { wrong.operation.id = OperationId("a b"); }
  SECTION("an operator was faster") {
    wrong = world.change(Operation::Kind::reserve, "cpus:4");
    world.scheduler_says(framework,
                         wire::Accept{.offers = {offer.id}, .refuse = 0s, .operations = {wrong}});
    Operation first{.id = OperationId("first"), .agent = AgentId("a")};
    first.reservation = {{{.role = "ops"}}, resources("cpus:1")};
    world.apply(StartOperation{first});
    world.apply_all();
    const auto updates = world.heard<wire::OperationUpdate>(framework);
    REQUIRE(updates.size() == 1);
    CHECK_FALSE(updates[0].is_kept);
    CHECK(world.offers(framework).at(0).resources == resources("cpus:3;mem:1000;disk:100"));
    CHECK(world.problem() == "");
    return;
  }

  world.perform_on(framework, offer.id, {wrong});

  const auto updates = world.heard<wire::OperationUpdate>(framework);
  REQUIRE(updates.size() == 1);
  CHECK_FALSE(updates[0].is_kept);
  CHECK(updates[0].operation.state == Operation::State::failed);
  CHECK_FALSE(updates[0].operation.message.empty());
  CHECK(world.record().reservations.empty());
  CHECK(world.offers(framework).at(0).resources == offer.resources);
  CHECK(world.problem() == "");
}

TEST_CASE("offers are rescinded when an operator reserves a part of them",
          "[master][reservations]") {
  Reserving world;
  const SessionId framework = world.subscribe("f", "ops");
  const OfferId offer = world.offers(framework).at(0).id;
  Operation operation{.id = OperationId("o"), .agent = AgentId("a")};
  operation.reservation = {eng, resources("cpus:3")};

  world.apply(StartOperation{operation});

  const auto rescinded = world.heard<wire::Rescind>(framework);
  REQUIRE(rescinded.size() == 1);
  CHECK(rescinded[0].offer == offer);
  const wire::Offer rest = world.offers(framework).at(0);
  CHECK(rest.resources == resources("cpus:1;mem:1000;disk:100"));
  world.scheduler_says(framework, wire::Decline{{rest.id}, 1h});
  world.framework("jobs", Duration::max());
  CHECK(world.claim("a", {task_spec("t", "cpus:2"), task_spec("u", "cpus:1")}) ==
        std::vector<std::string>{"too little is free: 1 of 2 cpus"});
  CHECK(world.offers(world.subscribe("g", "eng")).at(0).reserved ==
        std::vector<Reservation>{{eng, resources("cpus:3")}});
  CHECK(world.problem() == "");
}

TEST_CASE("refused reserved resources are offered again when the refusal ends, or more is free",
          "[master][reservations]") {
  Reserving world;
  Operation operation{.id = OperationId("o"), .agent = AgentId("a")};
  operation.reservation = {eng, resources("cpus:4;mem:1000;disk:100")};
  world.apply(StartOperation{operation});
  const SessionId framework = world.subscribe("f", "eng");
  const auto decline = [&](Duration refuse) {
    const auto offers = world.offers(framework);
    REQUIRE(offers.size() == 1);
    world.scheduler_says(framework, wire::Decline{{offers[0].id}, refuse});
  };
  decline(5s);
  CHECK(world.offers(framework).empty());
  SECTION("the refusal ends") {
    world.advance(5s);
    CHECK(world.heard<wire::Offers>(framework).size() == 1);
  }
  SECTION("revive") {
    world.scheduler_says(framework, wire::Revive{});
    decline(0s);
    CHECK(world.offers(framework).size() == 1);
  }
  SECTION("not while suppressed") {
    world.scheduler_says(framework, wire::Suppress{});
    world.advance(6s);
    CHECK(world.heard<wire::Offers>(framework).empty());
  }
}

TEST_CASE("a refused reservation is offered again with unreserved resources",
          "[master][reservations]") {
  Reserving world;
  const SessionId framework = world.subscribe("f", "eng");
  world.perform_on(framework, world.offers(framework).at(0).id,
                   {world.change(Operation::Kind::reserve, "disk:50")});
  world.scheduler_says(framework, wire::Decline{{world.offers(framework).at(0).id}, 2s});
  const SessionId other = world.subscribe("g", "ops");
  const OfferId held = world.offers(other).at(0).id;
  world.advance(3s);
  const wire::Offer alone = world.offers(framework).at(0);
  REQUIRE(alone.resources.empty());
  world.scheduler_says(framework, wire::Decline{{alone.id}, 1h});

  world.scheduler_says(other, wire::Decline{{held}, 1h});

  const wire::Offer both = world.offers(framework).at(0);
  CHECK(both.resources == resources("cpus:4;mem:1000;disk:50"));
  CHECK(both.reserved == alone.reserved);
}

TEST_CASE("a framework under a quota that refuses nothing is offered each agent",
          "[master][reservations]") {
  Reserving world;
  world.agent("b");
  world.apply(
      SetQuota{.role = "eng", .limit = {{"cpus", Scalar::whole(1)}, {"mem", Scalar::whole(100)}}});
  const SessionId framework = world.subscribe("f", "eng");
  std::set<AgentId> offered;

  for (int round = 0; round < 4; ++round) {
    for (const wire::Offer& offer : world.offers(framework)) {
      if (offer.resources.cpus() > Scalar()) offered.insert(offer.agent);
      world.scheduler_says(framework, wire::Decline{{offer.id}, 0s});
    }
  }

  CHECK(offered.size() == 2);
}

TEST_CASE("an agent that has less than is reserved learns what to do", "[master][reservations]") {
  Reserving world;
  const SessionId framework = world.subscribe("f", "eng");
  world.perform_on(framework, world.offers(framework).at(0).id,
                   {world.change(Operation::Kind::reserve, "disk:50")});

  const SessionId again = world.open(Lane::agent);
  world.agent_says(again, world.description("a", "cpus:4;mem:1000;disk:10"));
  world.apply_all();

  CHECK_THAT(world.heard<wire::AgentRefused>(again).at(0).error.context,
             Catch::Contains("must keep disk:50 for role eng"));
}

}  // namespace cluster::master::test
