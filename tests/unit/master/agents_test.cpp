// Tests agents that register, disappear, return, and compare their tasks with the master's.
#include "master/invariants.hpp"
#include "tests/unit/master/world.hpp"

namespace cluster::master::test {

TEST_CASE("an agent hears that it is registered once that is committed", "[master][agents]") {
  World world;
  const SessionId agent = world.open(Lane::agent);
  world.agent_says(agent, world.description("a", "cpus:1"));
  CHECK(world.heard<wire::AgentRegistered>(agent).empty());
  REQUIRE(world.proposals<RegisterAgent>().size() == 1);
  world.apply_all();
  const auto registered = world.heard<wire::AgentRegistered>(agent);
  REQUIRE(registered.size() == 1);
  CHECK(registered[0].cluster == world.options.cluster);
}

TEST_CASE("an agent older than 1.1.0 is refused by name, and keeps its tasks", "[master][agents]") {
  World world;
  world.running();
  world.lead();
  auto request = world.description("a", "cpus:4;mem:1000");
  request.accepts_home = false;
  request.tasks = {{FrameworkId("f"), World::status("t", TaskState::running, 1)}};
  world.agent("b");  // Nobody is declared unreachable while most agents are silent.
  const auto kinds = [&] {
    std::vector<std::string> found;
    const LiveView view = world.core->view(world.at);
    if (const auto known = view.problems.find(request.agent); known != view.problems.end()) {
      for (const wire::AgentProblem& problem : known->second) found.push_back(problem.kind);
    }
    return found;
  };

  for (int i = 0; i < 8; ++i) {
    const SessionId session = world.open(Lane::agent);
    world.agent_says(session, request);
    const auto refused = world.heard<wire::AgentRefused>(session);
    REQUIRE(refused.size() == 1);
    CHECK(refused[0].error.code == Errc::unsupported);  // With `closed`, it would kill its tasks.
    CHECK_THAT(refused[0].error.context, Catch::Contains("older than release 1.1.0"));
    world.agent("b");
    world.advance(std::chrono::seconds(5));
    world.apply_all();
  }
  CHECK(world.state.find(request.agent)->state == AgentRecord::State::registered);
  CHECK(kinds() == std::vector<std::string>{wire::problem_outdated});

  const SessionId upgraded = world.agent("a", "cpus:4;mem:1000", request.tasks);
  CHECK(world.heard<wire::KillAgentTask>(upgraded).empty());
  CHECK(world.state.open_tasks() == 1);
  CHECK(kinds().empty());
}

TEST_CASE("an agent that comes back unchanged is registered without a command",
          "[master][agents]") {
  World world;
  const SessionId first = world.agent("a");
  world.hang_up(first);
  const SessionId second = world.open(Lane::agent);
  world.agent_says(second, world.description("a", "cpus:4;mem:1000"));
  CHECK(world.proposed.empty());
  CHECK(world.heard<wire::AgentRegistered>(second).size() == 1);
}

TEST_CASE("a second session of an agent replaces the first", "[master][agents]") {
  World world;
  const SessionId first = world.agent("a");
  const SessionId second = world.agent("a");
  CHECK_FALSE(world.is_open(first));
  CHECK(world.is_open(second));
  const SessionId framework = world.framework();
  CHECK(world.offers(framework).size() == 1);
}

TEST_CASE("a registration that arrives after a later one changes nothing", "[master][agents]") {
  World world;
  const SessionId late = world.open(Lane::agent);
  const auto [agent, framework] = world.running();
  const bool is_away = GENERATE(false, true);
  if (is_away) world.hang_up(agent);
  auto request = world.description("a", "cpus:4;mem:1000");
  request.tasks = {{FrameworkId("f"), World::status("t", TaskState::dropped, 1)}};

  world.agent_says(late, request);

  CHECK(world.proposed.empty());
  CHECK_FALSE(world.is_open(late));
  CHECK(world.is_open(agent) == !is_away);
  CHECK(world.heard<wire::AgentRefused>(late).empty());
}

TEST_CASE("a master that stood still takes nobody for lost", "[master][agents]") {
  World world;
  const SessionId agent = world.agent("a");
  const SessionId framework = world.framework("f", 10s);
  const SessionId away = world.framework("away", 10s);
  world.hang_up(away);

  world.at.now += 10h;
  world.at.wall += 10h;
  world.at.resumed = world.at.now;
  world.advance(5s);
  world.apply_all();
  CHECK(world.is_open(agent));
  CHECK(world.is_open(framework));
  CHECK(world.state.find(AgentId("a"))->state == AgentRecord::State::registered);
  CHECK(world.state.find(FrameworkId("away"))->state == FrameworkRecord::State::active);

  // From then on, silence counts against them.
  world.advance(1min);
  world.apply_all();
  CHECK_FALSE(world.is_open(agent));
  CHECK(world.state.find(AgentId("a"))->state == AgentRecord::State::unreachable);
  CHECK(world.state.find(FrameworkId("away"))->state == FrameworkRecord::State::removed);
}

TEST_CASE("an agent of another cluster, and one that makes no sense, are refused",
          "[master][agents]") {
  World world;
  auto request = world.description("a", "cpus:1");
  Errc expected = Errc::invalid_argument;
  SECTION("another cluster") {
    request.cluster = ClusterUid(5);
    expected = Errc::wrong_cluster;
  }
  SECTION("no resources") { request.total = Resources(); }
  SECTION("no id") { request.agent = AgentId(); }
  SECTION("a path as id") { request.agent = AgentId("../a"); }
  SECTION("too many words") { request.isolation.assign(100'000, 'x'); }
  const SessionId agent = world.open(Lane::agent);
  world.agent_says(agent, request);
  const auto refused = world.heard<wire::AgentRefused>(agent);
  REQUIRE(refused.size() == 1);
  CHECK(refused[0].error.code == expected);
  CHECK_FALSE(world.is_open(agent));
  CHECK(world.proposed.empty());
}

TEST_CASE("an update before registration, and a master's words, end the session",
          "[master][agents]") {
  World world;
  const SessionId agent = world.open(Lane::agent);
  SECTION("update") { world.update(agent, TaskState::running, 1); }
  SECTION("ping") { world.agent_says(agent, wire::AgentPing{}); }
  SECTION("garbage") {
    Effects effects;
    world.core->garbage(world.at, agent, Error{Errc::protocol, "bytes"}, effects);
    world.perform(effects);
  }
  CHECK(world.heard<wire::AgentRefused>(agent).size() == 1);
  CHECK_FALSE(world.is_open(agent));
  CHECK(world.core->counters().protocol_errors == 1);
}

TEST_CASE(
    "a registered agent is pinged, and one that does not answer is lost and its tasks with it",
    "[master][agents]") {
  World world;
  auto [agent, framework] = world.running();
  for (int i = 0; i < 20; ++i) {  // The agent answers, so nothing happens.
    world.advance(1s);
    CHECK(world.heard<wire::AgentPing>(agent).size() == 1);
    world.agent_says(agent, wire::AgentPong{});
    world.scheduler_says(framework, wire::SchedulerPong{});
  }
  REQUIRE(world.proposed.empty());

  for (int i = 0; i < 16; ++i) {
    world.advance(1s);
    world.scheduler_says(framework, wire::SchedulerPong{});
  }
  REQUIRE(world.proposals<LoseAgent>().size() == 1);
  CHECK_FALSE(world.is_open(agent));
  CHECK(world.heard<wire::Update>(framework).empty());
  world.apply_all();
  const auto updates = world.heard<wire::Update>(framework);
  REQUIRE(updates.size() == 1);
  CHECK(updates[0].status.state == TaskState::lost);
  CHECK(updates[0].status.reason == "agent_lost");
  CHECK(updates[0].status.sequence > 0);
  world.scheduler_says(framework, wire::Acknowledge{TaskId("t"), updates[0].status.sequence});
  world.apply_all();
  CHECK(world.state.tasks().empty());
}

TEST_CASE("an agent that disconnects keeps its tasks and has its time to come back",
          "[master][agents]") {
  World world;
  auto [agent, framework] = world.running();
  world.hang_up(agent);
  world.advance(14s);
  CHECK(world.proposals<RecordEvents>().size() == world.proposed.size());
  const SessionId back = world.agent(
      "a", "cpus:4;mem:1000", {{FrameworkId("f"), World::status("t", TaskState::running, 2)}});
  CHECK(world.heard<wire::RunTask>(back).empty());
  CHECK(world.heard<wire::KillAgentTask>(back).empty());
  CHECK(world.heard<wire::AgentUpdateAck>(back).size() == 1);
}

TEST_CASE("a new leader gives every agent its time, and declares the rest lost one by one",
          "[master][agents]") {
  World world;
  for (const char* name : {"a", "b", "c", "d", "e", "f"}) world.agent(name);
  world.lead();
  world.advance(7s);
  for (const char* name : {"d", "e", "f"}) world.agent(name);
  world.advance(7s);
  CHECK(world.proposed.empty());
  for (const char* name : {"d", "e", "f"}) world.agent(name);
  world.advance(1500ms);
  CHECK(world.proposals<LoseAgent>().size() == 1);
  world.advance(1s);
  CHECK(world.proposals<LoseAgent>().size() == 2);
  world.advance(1s);
  CHECK(world.proposals<LoseAgent>().size() == 3);
  world.advance(5s);
  CHECK(world.proposals<LoseAgent>().size() == 3);
}

TEST_CASE("what an agent lacks is sent again when it registers", "[master][agents]") {
  World world;
  auto [agent, framework] = world.running();
  world.hang_up(agent);
  SECTION("a task it never heard of") {
    const SessionId back = world.agent("a");
    CHECK(world.heard<wire::RunTask>(back).size() == 1);
    CHECK(world.heard<wire::KillAgentTask>(back).empty());
  }
  SECTION("a kill, whether it has the task or not") {
    world.scheduler_says(framework, wire::Kill{TaskId("t")});
    world.apply_all();
    const SessionId back = world.agent("a");
    CHECK(world.heard<wire::RunTask>(back).empty());
    CHECK(world.heard<wire::KillAgentTask>(back).size() == 1);
  }
  SECTION("also under a new leader") {
    world.lead();
    const SessionId back = world.agent("a");
    CHECK(world.heard<wire::RunTask>(back).size() == 1);
  }
}

TEST_CASE("what an agent has too much is killed, or acknowledged where it has ended",
          "[master][agents]") {
  World world;
  auto [agent, framework] = world.running();
  world.hang_up(agent);
  world.apply(LoseAgent{.agent = AgentId("a"), .reason = "test"});
  const std::vector<wire::AgentTask> tasks = {
      {FrameworkId("f"), World::status("t", TaskState::running, 2)},
      {FrameworkId("f"), World::status("unknown", TaskState::finished, 3)}};
  const SessionId back = world.agent("a", "cpus:4;mem:1000", tasks);
  REQUIRE(world.heard<wire::AgentRegistered>(back).size() == 1);
  const auto kills = world.heard<wire::KillAgentTask>(back);
  REQUIRE(kills.size() == 1);
  CHECK(kills[0].task == TaskId("t"));
  CHECK(world.heard<wire::RunTask>(back).empty());
  CHECK(world.heard<wire::AgentUpdateAck>(back).size() == 2);

  world.heard<wire::Update>(framework);
  // The task really ends now, but the recorded state does not change.
  world.update(back, TaskState::killed, 3);
  CHECK(world.heard<wire::AgentUpdateAck>(back).size() == 1);
  CHECK(world.proposed.empty());
  CHECK(world.heard<wire::Update>(framework).empty());
}

TEST_CASE("a new leader acknowledges a running task only if its agent repeats the update",
          "[master][agents]") {
  World world;
  world.running();
  world.lead();
  const SessionId framework = world.framework();
  const SessionId back = world.agent(
      "a", "cpus:4;mem:1000", {{FrameworkId("f"), World::status("t", TaskState::running, 2)}});
  CHECK(world.heard<wire::AgentUpdateAck>(back).empty());
  CHECK(world.heard<wire::RunTask>(back).empty());
  CHECK(world.heard<wire::Update>(framework).size() == 1);
  world.update(back, TaskState::running, 2);
  CHECK(world.heard<wire::AgentUpdateAck>(back).size() == 1);
  CHECK(world.heard<wire::Update>(framework).empty());
}

TEST_CASE("a registration keeps what operators have set, without a commit", "[master][agents]") {
  World world;
  const AgentId id("a");
  world.running();
  const AgentRecord described = *world.state.find(id);
  world.apply(LabelAgent{.agent = id, .change = {.labels = {{"rack", "7"}}}});
  world.apply(SetService{.agent = id, .service = AgentRecord::Service::deactivated, .at = {}});
  const AgentRecord before = *world.state.find(id);

  world.apply(RegisterAgent{described});
  CHECK(*world.state.find(id) == before);

  world.lead();
  const Position applied = world.state.applied();
  const SessionId back = world.agent("a", "cpus:4;mem:1000");
  CHECK(world.heard<wire::AgentRegistered>(back).size() == 1);
  CHECK(world.state.applied() == applied);
}

TEST_CASE("an agent with labels registers at a new leader", "[master][agents]") {
  World world;
  world.running();
  world.apply(LabelAgent{.agent = AgentId("a"), .change = {.labels = {{"rack", "7"}}}});
  world.lead();
  const SessionId back = world.agent("a", "cpus:4;mem:1000");
  CHECK(world.heard<wire::AgentRegistered>(back).size() == 1);
  CHECK(world.state.find(AgentId("a"))->labels.at("rack") == "7");
}

TEST_CASE("an end that an agent reports by registering is committed like any other",
          "[master][agents]") {
  World world;
  world.running();
  world.lead();
  const SessionId its_framework = world.framework();
  const SessionId back = world.open(Lane::agent);
  auto request = world.description("a", "cpus:4;mem:1000");
  request.tasks = {{FrameworkId("f"), World::status("t", TaskState::failed, 4)}};
  world.agent_says(back, request);
  CHECK(world.heard<wire::AgentUpdateAck>(back).empty());
  CHECK(world.heard<wire::RunTask>(back).empty());
  world.apply_all();
  CHECK(world.heard<wire::AgentUpdateAck>(back).size() == 1);
  const auto updates = world.heard<wire::Update>(its_framework);
  REQUIRE(updates.size() == 1);
  CHECK(updates[0].status.state == TaskState::failed);
}

TEST_CASE("what runs is rebuilt after a failover from what agents say", "[master][agents]") {
  World world;
  world.running();
  world.lead();
  const SessionId framework = world.framework();
  world.agent("a", "cpus:4;mem:1000",
              {{FrameworkId("f"), World::status("t", TaskState::running, 2)}});
  const auto updates = world.heard<wire::Update>(framework);
  REQUIRE(updates.size() == 1);
  CHECK(updates[0].status.state == TaskState::running);
  const auto offers = world.offers(framework);  // Offers exclude what the running task uses.
  REQUIRE(offers.size() == 1);
  CHECK(offers[0].resources == resources("cpus:3;mem:900"));
}

TEST_CASE("a new leader offers nothing that a task holds, though nobody has spoken of the task",
          "[master][agents]") {
  World world;
  auto [agent, framework] = world.running();
  const auto rest = world.offers(framework);
  REQUIRE(rest.size() == 1);
  world.accept(framework, rest[0].id, {task_spec("u"), task_spec("v", "cpus:0.5")});
  world.apply_all();
  world.lead();
  CHECK(world.core->allocator().allocated(FrameworkId("f")) == resources("cpus:2.5;mem:200"));
  const SessionId back = world.agent("a");
  const SessionId again = world.framework();
  auto offers = world.offers(again);
  REQUIRE(offers.size() == 1);
  CHECK(offers[0].resources == resources("cpus:1.5;mem:800"));

  // This also holds if the agent registers with more resources while a launch is in progress.
  world.accept(again, offers[0].id, {task_spec("w")});
  REQUIRE(world.proposals<LaunchTask>().size() == 1);
  world.apply(RegisterAgent{{.id = AgentId("a"), .total = resources("cpus:8;mem:1000")}});
  CHECK(world.core->allocator().available(AgentId("a")) == resources("cpus:4.5;mem:700"));

  // Resources of tasks that ran at the start become free when the tasks end.
  world.apply_all();
  world.update(back, TaskState::finished, 1);
  world.update(back, TaskState::finished, 1, "u");
  world.apply_all();
  CHECK(
      world.core->allocator().allocated(FrameworkId("f")).contains(resources("cpus:1.5;mem:100")));
  world.hang_up(again);
  CHECK(world.core->allocator().available(AgentId("a")) == resources("cpus:6.5;mem:900"));
}

TEST_CASE("an agent that registers while its loss is being committed is registered after it",
          "[master][agents]") {
  World world;
  auto [agent, framework] = world.running();
  world.offers(framework);
  world.hang_up(agent);
  for (int i = 0; i < 16; ++i) {
    world.advance(1s);
    world.scheduler_says(framework, wire::SchedulerPong{});
  }
  REQUIRE(world.proposals<LoseAgent>().size() == 1);
  const SessionId back = world.open(Lane::agent);
  world.agent_says(back, world.description("a", "cpus:4;mem:1000"));
  CHECK(world.heard<wire::AgentRegistered>(back).empty());
  world.apply_all();
  CHECK(world.heard<wire::AgentRegistered>(back).size() == 1);
  CHECK(world.heard<wire::RunTask>(back).empty());  // The task was lost together with the agent.
  const auto offers = world.offers(framework);
  REQUIRE(offers.size() == 1);
  CHECK(offers[0].resources == resources("cpus:4;mem:1000"));
}

namespace {

// A running task that may go on for ten minutes without its agent, which is lost.
struct PatientWorld : World {
  PatientWorld() {
    agent_session = connect({});
    framework_session = framework("f", 24h);
    TaskSpec spec = task_spec("t");
    spec.settings.unreachable_max = 10min;
    accept(framework_session, offers(framework_session).at(0).id, {spec});
    apply_all();
    update(agent_session, TaskState::running, 1);
    hang_up(agent_session);
    advance(1min);
    apply_all();
    REQUIRE(state.find(AgentId("a"))->state == AgentRecord::State::unreachable);
    REQUIRE(is_open_task());
  }
  SessionId connect(std::vector<wire::AgentTask> tasks) {
    const SessionId session = open(Lane::agent);
    auto request = description("a", "cpus:4;mem:1000");
    request.features = {{"unreachable_max"}};
    request.tasks = std::move(tasks);
    agent_says(session, request);
    apply_all();
    return session;
  }
  const TaskRecord* task() const { return state.find(TaskKey{FrameworkId("f"), TaskId("t")}); }
  bool is_open_task() const { return !is_terminal(task()->status.state); }

  SessionId agent_session;
  SessionId framework_session;
};

}  // namespace

TEST_CASE("a patient task goes on when its agent comes back", "[master][agents]") {
  PatientWorld world;
  if (GENERATE(false, true)) world.lead();
  world.advance(8min);
  world.apply_all();
  CHECK(broken_invariant(world.core->parts()) == "");
  const SessionId agent =
      world.connect({{FrameworkId("f"), World::status("t", TaskState::running, 1)}});
  CHECK(world.is_open_task());
  CHECK(world.heard<wire::KillAgentTask>(agent).empty());
  CHECK(broken_invariant(world.core->parts()) == "");
  CHECK(world.core->allocator().allocated(FrameworkId("f")).contains(resources("cpus:1;mem:100")));
  world.update(agent, TaskState::finished, 2);
  world.apply_all();
  CHECK(world.task()->status.state == TaskState::finished);
}

TEST_CASE("an agent gets no tasks while it still runs one that was given up", "[master][agents]") {
  World world;
  auto [agent, framework] = world.running();
  world.hang_up(agent);
  world.advance(1min);
  world.apply_all();
  REQUIRE(world.state.find(AgentId("a"))->state == AgentRecord::State::unreachable);
  const SessionId other = world.framework("other");

  const SessionId back = world.agent(
      "a", "cpus:4;mem:1000", {{FrameworkId("f"), World::status("t", TaskState::running, 1)}});
  CHECK(world.heard<wire::KillAgentTask>(back).size() == 1);
  world.update(back, TaskState::killing, 2);
  CHECK(world.offers(other).empty());

  world.update(back, TaskState::killed, 3);
  CHECK(world.offers(other).size() == 1);
}

TEST_CASE("a new leader whose clock is wrong gives up nobody too early", "[master][agents]") {
  PatientWorld world;
  world.options.agent_gone_after = 30min;
  world.hang_up(world.framework_session);
  world.advance(1min);
  world.apply_all();
  REQUIRE(world.state.find(FrameworkId("f"))->state == FrameworkRecord::State::disconnected);
  const auto skew = GENERATE(48h, -48h);
  world.at.wall += skew;
  const bool is_restarted = GENERATE(false, true);  // Then it has not seen who went away.
  if (is_restarted) world.core.reset();
  world.lead();

  world.advance(5min);
  CHECK(world.proposed.empty());
  world.advance(6min);
  world.apply_all();
  CHECK_FALSE(world.is_open_task());
  CHECK(world.state.find(AgentId("a"))->state == AgentRecord::State::unreachable);
  world.advance(20min);
  world.apply_all();
  CHECK(world.state.find(AgentId("a"))->state == AgentRecord::State::gone);
  CHECK(world.state.find(FrameworkId("f"))->state == FrameworkRecord::State::disconnected);
  world.advance(24h);
  world.apply_all();
  CHECK(world.state.find(FrameworkId("f"))->state == FrameworkRecord::State::removed);
}

TEST_CASE("a patient task ends when its time is over, it is killed or its agent is gone",
          "[master][agents]") {
  PatientWorld world;
  if (GENERATE(false, true)) world.lead();  // The time goes on under the next leader.
  const int reason = GENERATE(0, 1, 2);
  if (reason == 0) {
    world.advance(8min);
    world.apply_all();
    CHECK(world.is_open_task());
    world.advance(2min + 1s);
  }
  if (reason == 1) {
    world.apply(KillTask{{FrameworkId("f"), TaskId("t")}});
    world.advance(2s);
  }
  if (reason == 2) world.apply(DeclareGone{.agent = AgentId("a"), .at = world.at.wall});
  CHECK(world.proposals<EndTask>().empty() == (reason == 2));
  world.apply_all();
  CHECK(world.task()->status.state == TaskState::lost);
  CHECK(broken_invariant(world.core->parts()) == "");
  if (reason == 2) return;
  // Should it still run there, it is killed.
  const SessionId agent =
      world.connect({{FrameworkId("f"), World::status("t", TaskState::running, 1)}});
  CHECK(world.heard<wire::KillAgentTask>(agent).size() == 1);
}

}  // namespace cluster::master::test
