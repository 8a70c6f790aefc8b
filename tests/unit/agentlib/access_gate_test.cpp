// Tests whom an agent serves, depending on what its master says and whether there is one.
#include "agentlib/access_gate.hpp"

#include <memory>
#include <vector>

#include "api/model/caller.hpp"
#include "cluster/runtime.hpp"
#include "tests/unit/agentlib/support.hpp"

using namespace agent_test;

namespace {

const Caller bob{.name = "bob"};
const Caller the_owner{.name = "local"};
const std::string not_decided = "?";

// A gate whose master answers only when the test says so. Everything happens on the node thread.
struct GateWorld {
  template <class Test>
  static void run(Test test) {
    Runtime runtime = Runtime::threads({.security = cluster::Insecure{}});
    runtime::run_on_node(runtime.host(), [&] {
      GateWorld world(runtime.host());
      test(world);
    });
  }
  explicit GateWorld(runtime::Host& host)
      : gate(host, {.ask =
                        [this](const wire::AccessQuery& question) {
                          if (has_master) questions.push_back(question);
                          return has_master;
                        },
                    .is_standalone = [this] { return is_standalone; },
                    .problem = [this] { return problem; }}) {}

  // Returns a string that gets the refusal.
  std::shared_ptr<std::string> check(const Caller& caller, Right right = Right::output) {
    auto refusal = std::make_shared<std::string>(not_decided);
    gate.check(caller, right, key_of("t"),
               [refusal](const AccessGate::Verdict& verdict) { *refusal = verdict.refusal; });
    return refusal;
  }
  void answer(bool is_enforced, std::string refusal = "") {
    REQUIRE_FALSE(questions.empty());
    const std::uint64_t id = questions.back().id;
    gate.on_verdict({.id = id, .is_enforced = is_enforced, .refusal = std::move(refusal)});
  }

  bool has_master = true;
  bool is_standalone = false;
  std::string problem;
  std::vector<wire::AccessQuery> questions;
  AccessGate gate;
};

}  // namespace

TEST_CASE("an agent asks its master about a caller once in a while", "[agentlib][access]") {
  GateWorld::run([](GateWorld& world) {
    const auto first = world.check(bob);
    REQUIRE(world.questions.size() == 1);
    CHECK(world.questions[0].caller == bob);
    CHECK(world.questions[0].right == Right::output);
    CHECK(world.questions[0].framework == framework);
    CHECK(*first == not_decided);
    world.answer(true, "bob may not");
    CHECK(*first == "bob may not");

    CHECK(*world.check(bob) == "bob may not");
    CHECK(world.questions.size() == 1);
    // An agent that copies files for a task is judged on its own.
    wire::AccessQuery for_reader = world.questions[0];
    for_reader.reader = TaskId("reader");
    world.gate.check(for_reader, [](const AccessGate::Verdict&) {});
    REQUIRE(world.questions.size() == 2);
    CHECK(world.questions[1].reader == TaskId("reader"));
    const auto other = world.check(bob, Right::exec);
    CHECK(world.questions.size() == 3);
    world.answer(true);
    CHECK(other->empty());
  });
}

TEST_CASE("an agent asks nothing about masters, nor about the owner while there are no grants",
          "[agentlib][access]") {
  GateWorld::run([](GateWorld& world) {
    CHECK(world.check({.is_trusted = true})->empty());
    CHECK(world.questions.empty());
    // The certificate of a master does not help a tool with a token.
    CHECK(*world.check({.token = "cluster_a_b", .is_trusted = true}) == not_decided);
    world.questions.clear();

    world.gate.on_registration(true);
    REQUIRE(world.questions.size() == 1);
    CHECK(world.questions[0] == wire::AccessQuery{});
    world.answer(false);
    CHECK(world.check(the_owner)->empty());
    CHECK(world.questions.size() == 1);
    for (const Caller& other : {bob, Caller{.name = "agent:a"}, Caller{.token = "cluster_c_d"}})
      CHECK(*world.check(other) == not_decided);
    world.gate.on_verdict({.is_enforced = true});  // Somebody has got the first rights.
    CHECK(*world.check(the_owner) == not_decided);
  });
}

TEST_CASE("without grants, an agent only tells its master of the owner's commands in tasks",
          "[agentlib][access]") {
  GateWorld::run([](GateWorld& world) {
    world.gate.on_registration(true);
    world.answer(false);
    world.questions.clear();
    CHECK(world.check(the_owner, Right::exec)->empty());
    CHECK(world.check(the_owner, Right::exec)->empty());
    REQUIRE(world.questions.size() == 1);
    CHECK(world.questions[0].right == Right::exec);
    world.answer(false);  // Nobody waits for this.
  });
}

TEST_CASE("an agent repeats a report of a change until a leader confirms it", "[agentlib][audit]") {
  const bool has_silent_leader = GENERATE(false, true);
  GateWorld::run([&](GateWorld& world) {
    world.has_master = has_silent_leader;
    world.gate.report({.caller = bob, .change = "remove volume v"});
    world.gate.on_registration(false);
    world.questions.clear();

    world.has_master = true;
    world.gate.on_registration(true);
    world.answer(true);
    world.gate.on_registration(true);

    REQUIRE(world.questions.size() == 3);
    CHECK(world.questions[1].change == "remove volume v");
    CHECK(world.questions[1].is_filter);
  });
}

TEST_CASE("without a master an agent serves only the owner of a cluster without grants",
          "[agentlib][access]") {
  GateWorld::run([](GateWorld& world) {
    const auto refusal = [](const std::string& why) {
      return "this agent cannot ask the leading master for your permissions: " + why +
             "; restore its connection to the masters, and try again";
    };
    const auto waiting = world.check(bob);
    world.gate.on_registration(false);
    CHECK(*waiting == refusal("the master does not answer"));
    world.has_master = false;
    world.problem = "the master at m:1 fell silent";
    CHECK(*world.check(bob) == refusal(world.problem));

    world.gate.on_verdict({.is_enforced = false});
    world.gate.on_registration(false);
    CHECK(world.check(the_owner)->empty());
    CHECK_FALSE(world.check(bob)->empty());
    world.gate.on_verdict({.is_enforced = true});
    CHECK_FALSE(world.check(the_owner)->empty());
    world.is_standalone = true;
    CHECK(world.check(the_owner)->empty());
  });
}

TEST_CASE("during a failover, questions wait for the next leader", "[agentlib][access]") {
  GateWorld::run([](GateWorld& world) {
    world.gate.on_registration(true);
    world.answer(true);
    const auto before = world.check(bob);
    world.has_master = false;
    world.gate.on_registration(false);
    const auto meanwhile = world.check(bob, Right::exec);
    CHECK(*before == not_decided);
    CHECK(*meanwhile == not_decided);

    world.has_master = true;
    world.questions.clear();
    world.gate.on_registration(true);
    REQUIRE(world.questions.size() == 3);
    world.answer(true, "bob may not");
    world.questions.pop_back();
    world.answer(true);

    CHECK(before->empty());
    CHECK(*meanwhile == "bob may not");
  });
}

TEST_CASE("without grants, tasks and clients without a certificate still need the leader's verdict",
          "[agentlib][access]") {
  const Caller caller = GENERATE(Caller{.name = anonymous_peer},
                                 Caller{.name = "agent:a", .token = "cluster_task.x"});
  GateWorld::run([&](GateWorld& world) {
    world.gate.on_verdict({.is_enforced = false});

    const auto verified = world.check(caller);
    CHECK(*verified == not_decided);
    world.gate.on_verdict({.id = 1});
    CHECK(verified->empty());

    world.has_master = false;
    bool is_undecided = false;
    world.gate.check(caller, Right::kill, key_of("t"), [&](const AccessGate::Verdict& verdict) {
      is_undecided = verdict.is_undecided && !verdict.is_allowed();
    });
    CHECK(is_undecided);
  });
}

TEST_CASE("an oversized token is refused without asking the leader", "[agentlib][access]") {
  GateWorld::run([](GateWorld& world) {
    const auto refusal = world.check({.name = anonymous_peer, .token = std::string(1 << 20, 'x')});

    CHECK(refusal->ends_with("too long"));
    CHECK(world.questions.empty());
  });
}

TEST_CASE("the leader can decode a query whose reader is in a project", "[agentlib][access]") {
  wire::AccessQuery query;
  query.reader = TaskId("shop~report.1");

  const auto decoded = wire::decode_agent_message(wire::encode(wire::AgentMessage(query)).view());

  REQUIRE(decoded);
  CHECK(decoded->get<wire::AccessQuery>().reader == query.reader);
}
