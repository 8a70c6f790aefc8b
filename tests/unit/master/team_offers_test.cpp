// Tests what a framework can keep from other teams.
#include "master/invariants.hpp"
#include "master/state/access_control.hpp"
#include "master/state/reservation_access.hpp"
#include "master/state/teams.hpp"
#include "tests/unit/master/world.hpp"

namespace cluster::master::test {
namespace {

// Lena's framework has the role lab, and an offer of the only agent.
struct LabOfferWorld : World {
  LabOfferWorld() {
    options.agent_timeout = 1h;
    lead();
    apply(SetDocument{registry::earlier_owners_document, Bytes("{}"), 0, {}, {}});
    agent("a", "cpus:4;mem:1000;ports:[31000-32000]");
    SessionPeer peer;
    peer.caller.name = "lena";
    lab = open(Lane::scheduler, peer);
    scheduler_says(lab, wire::Subscribe{.framework = FrameworkId("f"),
                                        .name = "test",
                                        .role = "lab",
                                        .failover_timeout = 1min,
                                        .takes_reserved = true});
    apply_all();
    offer = offers(lab).at(0).id;
  }
  static wire::OfferOperation reserve(const char* id, const char* ports) {
    return {.operation = {.id = OperationId(id),
                          .kind = OperationRecord::Kind::reserve,
                          .reservation = {.holders = {Holder{.role = "lab"}},
                                          .resources = resources(ports)}}};
  }

  SessionId lab;
  OfferId offer;
};

}  // namespace

TEST_CASE("a framework's tasks and reservations share the limit for ports", "[master][teams]") {
  LabOfferWorld world;
  world.apply(SetQuota{.role = "lab", .guarantee = {}, .limit = {{"ports", Scalar::whole(10)}}});
  wire::Accept call{.offers = {world.offer}, .refuse = 0s};
  call.operations = {LabOfferWorld::reserve("fits", "ports:[31100-31105]"),
                     LabOfferWorld::reserve("exceeds", "ports:[31200-31205]")};
  call.tasks = {wire::encode(task_spec("few", "cpus:1;ports:[31300-31303]"))};

  world.scheduler_says(world.lab, call);
  world.apply_all();
  world.accept(world.lab, world.offers(world.lab).at(0).id,
               {task_spec("more", "cpus:1;ports:[31400-31400]")});

  CHECK(world.heard<wire::Update>(world.lab).at(0).status.message.starts_with(
      "role lab would exceed its limit of 10 ports: it uses 10 and asks for 1"));
  REQUIRE(world.state.audit().size() == 1);
  CHECK(world.state.audit().front().who == "lena");
  CHECK(world.state.audit().front().what ==
        "reserve ports:[31100-31105] for role lab on agent a through framework f");
  const AgentRecord& record = *world.state.find(AgentId("a"));
  CHECK(record.reservations.size() == 1);
  CHECK(registry::without_hidden_reservations(record, {}).reservations.empty());
  CHECK(broken_invariant(world.core->parts()) == "");
}

TEST_CASE("an offer outside projects becomes overdue only among teams", "[master][teams]") {
  LabOfferWorld world;
  world.advance(4s);
  CHECK(world.core->overdue_offers(world.at.now).empty());

  world.apply(documents::teams.write("shop", {.name = "shop", .role = "shop"}, 0));
  CHECK(world.core->overdue_offers(world.at.now).size() == 1);
  Effects effects;
  world.core->rescind_overdue_offers(world.at, AgentId("a"), effects);
  world.perform(effects);

  CHECK(world.heard<wire::Rescind>(world.lab).at(0).offer == world.offer);
  CHECK(world.offers(world.lab).empty());
  CHECK(world.core->allocator().ports_of("lab") == 0);
}

}  // namespace cluster::master::test
