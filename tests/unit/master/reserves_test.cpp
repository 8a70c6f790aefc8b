// Tests who gets what is reserved on agents.
#include "master/invariants.hpp"
#include "tests/unit/master/world.hpp"

namespace cluster::master::test {
namespace {

// An agent with reservations, and frameworks that are called like their roles.
class ReservedWorld : public World {
 public:
  ReservedWorld() {
    agent("a");  // cpus:4;mem:1000
  }
  static Reservation reservation(const char* role, std::string_view what) {
    return {.holders = {Holder{.role = role}}, .resources = resources(what)};
  }
  void reserve(const char* role, std::string_view what) {
    apply(StartOperation{{.id = OperationId(std::string("for-") + role),
                          .agent = AgentId("a"),
                          .kind = OperationRecord::Kind::reserve,
                          .reservation = reservation(role, what)}});
    REQUIRE(result_of(last_events));
  }
  SessionId framework_of(const char* role) {
    const SessionId session = open(Lane::scheduler);
    scheduler_says(session, wire::Subscribe{.framework = FrameworkId(role),
                                            .name = "test",
                                            .role = role,
                                            .failover_timeout = 1min,
                                            .takes_reserved = true});
    apply_all();
    return session;
  }
  void check() const { CHECK(broken_invariant(core->parts()) == ""); }
};

}  // namespace

TEST_CASE("only the role's frameworks get what is reserved for it", "[master][reserves]") {
  ReservedWorld world;
  world.reserve("eng", "cpus:3");
  const SessionId eng = world.framework_of("eng");
  const SessionId ops = world.framework_of("ops");
  const auto of_eng = world.offers(eng);
  REQUIRE(of_eng.size() == 1);
  CHECK(of_eng[0].reserved ==
        std::vector<Reservation>{ReservedWorld::reservation("eng", "cpus:3")});
  // The rest goes to whoever has less, and nothing is reserved for this role.
  const auto of_ops = world.offers(ops);
  REQUIRE(of_ops.size() == 1);
  CHECK(of_ops[0].resources == resources("cpus:1;mem:1000"));
  CHECK(of_ops[0].reserved.empty());
  world.check();
  world.lead();
  world.check();
}

TEST_CASE("the job scheduler gets nothing that is reserved", "[master][reserves]") {
  ReservedWorld world;
  world.reserve("eng", "cpus:3");
  world.framework("jobs", Duration::max());
  CHECK(world.claim("a", {task_spec("t", "cpus:2")}).size() == 1);
  CHECK(world.claim("a", {task_spec("u", "cpus:1")}).empty());
  world.apply_all();
  world.check();
}

TEST_CASE("what is reserved is offered again once the operations on its agent are complete",
          "[master][reserves]") {
  ReservedWorld world;
  world.reserve("eng", "cpus:2;mem:500");
  world.reserve("ops", "cpus:2;mem:500");
  const SessionId eng = world.framework_of("eng");
  const SessionId ops = world.framework_of("ops");
  const auto of_eng = world.offers(eng);
  const auto of_ops = world.offers(ops);
  REQUIRE(of_eng.size() == 1);
  REQUIRE(of_ops.size() == 1);

  // The task uses all that the framework has.
  world.scheduler_says(
      eng, wire::Accept{.offers = {of_eng[0].id},
                        .tasks = {wire::encode(task_spec("t", "cpus:2;mem:500"))},
                        .refuse = 0s,
                        .operations = {{.operation = {.id = OperationId("end"),
                                                      .kind = OperationRecord::Kind::unreserve,
                                                      .reservation = of_eng[0].reserved.at(0)}}}});
  world.scheduler_says(ops, wire::Decline{.offers = {of_ops[0].id}, .refuse = 0s});
  CHECK(world.offers(ops).empty());  // Nobody knows yet what is free.
  world.apply_all();
  CHECK(world.state.find(TaskKey{FrameworkId("eng"), TaskId("t")}) != nullptr);
  const auto again = world.offers(ops);
  REQUIRE(again.size() == 1);
  CHECK(again[0].reserved == of_ops[0].reserved);
  world.check();
}

TEST_CASE("what an agent reserves is offered once no earlier task uses it", "[master][reserves]") {
  ReservedWorld world;
  const SessionId ops = world.framework_of("ops");
  world.accept(ops, world.offers(ops).at(0).id, {task_spec("t", "cpus:3;mem:1000")});
  world.apply_all();

  wire::RegisterAgentRequest request = world.description("a", "cpus:4;mem:1000");
  request.reserved = {{{Holder{.role = "eng", .is_static = true}}, resources("cpus:2")}};
  request.tasks = {{FrameworkId("ops"), World::status("t", TaskState::running, 1)}};
  const SessionId agent = world.open(Lane::agent);
  world.agent_says(agent, request);
  world.apply_all();
  REQUIRE(world.state.find(AgentId("a"))->reservations == request.reserved);
  const SessionId eng = world.framework_of("eng");
  world.advance(2s);
  CHECK(world.offers(eng).empty());  // Only one cpu is free.
  world.check();

  world.update(agent, TaskState::finished, 2, "t", "ops");
  world.apply_all();
  world.advance(2s);
  const auto offers = world.offers(eng);
  REQUIRE(offers.size() == 1);
  CHECK(offers[0].reserved == request.reserved);
  world.check();
}

TEST_CASE("revocable resources go to frameworks that do not leave them", "[master][reserves]") {
  World world;
  world.agent("a", "cpus:4;mem:1000;revocable_cpus:2");
  const SessionId leaving = world.open(Lane::scheduler);
  world.scheduler_says(leaving, wire::Subscribe{.framework = FrameworkId("leaving"),
                                                .name = "test",
                                                .failover_timeout = 1min,
                                                .leaves_revocable = true});
  world.apply_all();
  const auto first = world.offers(leaving);
  REQUIRE(first.size() == 1);
  CHECK(first[0].resources == resources("cpus:4;mem:1000"));

  // Its refusal counts, although the agent has the revocable resources, too.
  world.scheduler_says(leaving, wire::Decline{.offers = {first[0].id}, .refuse = 60s});
  CHECK(world.offers(leaving).empty());
  world.scheduler_says(leaving, wire::Revive{});
  REQUIRE(world.offers(leaving).size() == 1);

  const SessionId taking = world.framework("taking");
  world.advance(2s);
  const auto rest = world.offers(taking);
  REQUIRE(rest.size() == 1);
  CHECK(rest[0].resources == resources("revocable_cpus:2"));
  CHECK(world.offers(leaving).empty());
  CHECK(broken_invariant(world.core->parts()) == "");
}

}  // namespace cluster::master::test
