// Tests that agents that cannot run tasks are not offered while the problem lasts.
#include "api/model/format.hpp"
#include "api/model/job_file_move.hpp"
#include "master/parts/agent_health.hpp"
#include "master/shared_problems.hpp"
#include "tests/unit/master/world.hpp"

namespace cluster::master::test {
namespace {

using Problems = std::vector<wire::AgentProblem>;

const wire::AgentProblem no_space{
    .kind = "disk", .message = "2 MB are free in /var/lib/agent", .blocks_launches = true};
const wire::AgentProblem short_memory{.kind = "memory", .message = "tasks wait for memory"};

// Returns the offers since the last call, without those that were rescinded meanwhile.
std::vector<wire::Offer> new_offers(World& world, SessionId framework) {
  std::vector<wire::Offer> offers = world.offers(framework);
  for (const wire::Rescind& rescinded : world.heard<wire::Rescind>(framework)) {
    std::erase_if(offers, [&](const wire::Offer& offer) { return offer.id == rescinded.offer; });
  }
  return offers;
}

std::set<std::string> offered(World& world, SessionId framework) {
  std::set<std::string> agents;
  for (const wire::Offer& offer : new_offers(world, framework)) {
    agents.insert(offer.agent.value());
  }
  return agents;
}

// Accepts an offer of `agent` for a task that the agent then fails to start.
void fail_to_launch(World& world, SessionId agent, SessionId framework, const std::string& task,
                    std::string reason = "disk") {
  const auto offers = new_offers(world, framework);
  REQUIRE(offers.size() == 1);
  world.accept(framework, offers[0].id, {task_spec(task)});
  world.apply_all();
  TaskStatus status = World::status(task, TaskState::dropped, 1);
  status.reason = std::move(reason);
  status.message = "no space left";
  world.agent_says(agent, wire::AgentUpdate{FrameworkId("f"), status});
  world.apply_all();
}

// Lets time pass and keeps the agent alive, because silent agents are lost.
void pass(World& world, SessionId agent, Duration time) {
  for (; time > 0s; time -= 1s) {
    world.advance(std::min<Duration>(time, 1s));
    world.agent_says(agent, wire::AgentPong{});
  }
}

Problems problems_of(World& world, const std::string& agent) {
  const LiveView view = world.core->view(world.at);
  const auto problems = view.problems.find(AgentId(agent));
  return problems == view.problems.end() ? Problems{} : problems->second;
}

}  // namespace

TEST_CASE("an agent that says it cannot launch tasks is offered again once it can",
          "[master][health]") {
  World world;
  const SessionId sick = world.agent("sick");
  world.agent("well");
  const SessionId framework = world.framework();
  const auto offers = new_offers(world, framework);
  REQUIRE(offers.size() == 2);

  world.agent_says(sick, wire::AgentCondition{{no_space}});
  const auto rescinded = world.heard<wire::Rescind>(framework);
  REQUIRE(rescinded.size() == 1);
  CHECK(rescinded[0].offer == (offers[0].agent.value() == "sick" ? offers[0] : offers[1]).id);
  CHECK(offered(world, framework).empty());
  CHECK(problems_of(world, "sick") == Problems{no_space});
  CHECK(problems_of(world, "well").empty());
  CHECK(world.core->held_back_agents(world.at) ==
        std::map<AgentId, std::string>{{AgentId("sick"), no_space.message}});

  world.agent_says(sick, wire::AgentCondition{});
  CHECK(offered(world, framework) == std::set<std::string>{"sick"});
  CHECK(problems_of(world, "sick").empty());
}

TEST_CASE("an agent that has space again is not avoided for its failed launches any longer",
          "[master][health]") {
  World world;
  const SessionId agent = world.agent("a");
  const SessionId framework = world.framework();
  for (const char* task : {"t1", "t2", "t3"}) {
    fail_to_launch(world, agent, framework, task);
    pass(world, agent, 5s);
  }
  fail_to_launch(world, agent, framework, "t4");
  world.agent_says(agent, wire::AgentCondition{{no_space}});
  world.agent_says(agent, wire::AgentCondition{});

  SECTION("it is offered at once") {
    CHECK(offered(world, framework) == std::set<std::string>{"a"});
  }
  SECTION("they do not make the pause after another failure long") {
    fail_to_launch(world, agent, framework, "t5", "supervisor");
    CHECK(offered(world, framework).empty());
    pass(world, agent, 4s);
    CHECK(offered(world, framework) == std::set<std::string>{"a"});
  }
}

TEST_CASE("an agent may say so when it registers, and is told that it may say so later",
          "[master][health]") {
  World world;
  const SessionId agent = world.open(Lane::agent);
  auto request = world.description("a", "cpus:4;mem:1000");
  request.problems = {no_space};
  world.agent_says(agent, request);
  world.apply_all();
  REQUIRE(world.heard<wire::AgentRegistered>(agent).size() == 1);
  const SessionId framework = world.framework();
  CHECK(offered(world, framework).empty());

  world.agent_says(agent, wire::AgentCondition{});
  CHECK(offered(world, framework) == std::set<std::string>{"a"});
}

TEST_CASE("an agent with a lesser problem is offered with a word about it", "[master][health]") {
  World world;
  const SessionId agent = world.agent("a");
  world.agent_says(agent, wire::AgentCondition{{short_memory}});
  const SessionId framework = world.framework();
  const auto offers = new_offers(world, framework);
  REQUIRE(offers.size() == 1);
  CHECK(offers[0].problem == short_memory.message);
  CHECK(world.core->held_back_agents(world.at).empty());
}

TEST_CASE("an agent is offered although a server did not answer that has a task's files",
          "[master][health]") {
  World world;
  const SessionId agent = world.agent("a");
  const SessionId framework = world.framework();
  fail_to_launch(world, agent, framework, "t", "source");
  CHECK(world.core->held_back_agents(world.at).empty());
  const auto offers = new_offers(world, framework);
  REQUIRE_FALSE(offers.empty());
  CHECK(offers.back().problem == "the last launch on it failed: no space left");
}

TEST_CASE("after each failed launch an agent is avoided twice as long, until a task starts",
          "[master][health]") {
  World world;
  const SessionId agent = world.agent("a");
  const SessionId framework = world.framework();
  int task = 0;
  for (const Duration pause : {1s, 2s, 4s, 8s}) {
    fail_to_launch(world, agent, framework, "t" + std::to_string(++task));
    const Problems problems = problems_of(world, "a");
    REQUIRE(problems.size() == 1);
    CHECK(problems[0].kind == "launches");
    CHECK(problems[0].blocks_launches);
    CHECK(problems[0].message == "the last launch failed: no space left; the next is tried in " +
                                     std::to_string(pause / 1s) + " s");
    pass(world, agent, pause - 1s);
    CHECK(offered(world, framework).empty());
    pass(world, agent, 2s);
  }
  const auto offers = new_offers(world, framework);
  REQUIRE(offers.size() == 1);
  CHECK(offers[0].problem == "the last launch on it failed: no space left");
  world.accept(framework, offers[0].id, {task_spec("works")});
  world.apply_all();
  world.update(agent, TaskState::running, 1, "works");
  CHECK(problems_of(world, "a").empty());

  fail_to_launch(world, agent, framework, "again");
  pass(world, agent, 2s);
  CHECK(offered(world, framework) == std::set<std::string>{"a"});
}

TEST_CASE("a task that can be launched nowhere keeps no agent from others for long",
          "[master][health]") {
  World world;
  const SessionId agent = world.agent("a");
  const SessionId framework = world.framework();
  for (int task = 0; task < 10; ++task) {
    fail_to_launch(world, agent, framework, "t" + std::to_string(task), "agent");
    pass(world, agent, 11s);
  }
  CHECK(offered(world, framework) == std::set<std::string>{"a"});
}

TEST_CASE("the failed launches of one owner pause no agent", "[master][health]") {
  AgentHealth health;
  TaskStatus status = World::status("t", TaskState::dropped, 1);
  status.reason = GENERATE("disk", "agent");
  Time now{};
  for (int round = 0; round < 3; ++round, now += 1h) {
    for (int i = 0; i < 5; ++i) health.launch_failed(status, "blog", now);
    CHECK_FALSE(health.is_blocked(now));
    CHECK_FALSE(health.caution().empty());
    health.launch_failed(status, "shop", now);
    CHECK(health.is_blocked(now));
  }
  health.launch_failed(status, "blog", now);
  health.task_started();
  health.launch_failed(status, "shop", now);
  CHECK_FALSE(health.is_blocked(now));
}

TEST_CASE("one user's frameworks pause no agent, and others learn nothing about their tasks",
          "[master][health]") {
  World world;
  const SessionId agent = world.agent("a");
  const auto launch = [&](const std::string& id, const std::string& role) {
    const SessionId session = world.open(Lane::scheduler);
    world.scheduler_says(
        session,
        wire::Subscribe{
            .framework = FrameworkId(id), .name = id, .role = role, .failover_timeout = 1min});
    world.apply_all();
    world.accept(session, new_offers(world, session).at(0).id, {task_spec("t")});
    world.apply_all();
    world.hang_up(session);
    world.apply_all();
  };
  const auto drop = [&](const std::string& id) {
    TaskStatus status = World::status("t", TaskState::dropped, 1);
    status.reason = "agent";
    status.message = "could not mount /private";
    world.agent_says(agent, wire::AgentUpdate{FrameworkId(id), status});
    world.apply_all();
  };
  launch("first", "blog/a");
  launch("second", "blog/b");
  launch("third", "shop");
  world.apply(SetGrant{{.principal = "*", .rights = {"admin"}}});

  drop("first");
  drop("second");
  CHECK(world.core->held_back_agents(world.at).empty());
  CHECK(shared_problems(problems_of(world, "a")).empty());
  CHECK(world.core->caution(AgentId("a")) == "launches have failed on it");

  drop("third");
  CHECK(world.core->held_back_agents(world.at).at(AgentId("a")) == "launches have failed on it");
  CHECK(shared_problems(problems_of(world, "a")).at(0).message == "launches have failed on it");
  CHECK_THAT(problems_of(world, "a").at(0).message, Catch::Contains("/private"));
}

TEST_CASE("launches that fail together make one pause", "[master][health]") {
  World world;
  const SessionId agent = world.agent("a");
  const SessionId framework = world.framework();
  const auto offers = new_offers(world, framework);
  world.accept(framework, offers.at(0).id, {task_spec("t1"), task_spec("t2"), task_spec("t3")});
  world.apply_all();
  for (const char* task : {"t1", "t2", "t3"}) world.update(agent, TaskState::dropped, 1, task);
  world.apply_all();
  pass(world, agent, 2s);
  CHECK(offered(world, framework) == std::set<std::string>{"a"});
}

TEST_CASE("a task that fails by itself says nothing against its agent", "[master][health]") {
  World world;
  auto [agent, framework] = world.running();
  world.offers(framework);
  TaskStatus status = World::status("t", TaskState::failed, 1);
  status.reason = "launch_failed";
  status.message = "cannot run nosuch: No such file or directory";
  world.agent_says(agent, wire::AgentUpdate{FrameworkId("f"), status});
  world.apply_all();
  CHECK(problems_of(world, "a").empty());
  CHECK(offered(world, framework) == std::set<std::string>{"a"});
}

TEST_CASE("an agent that registers anew after failed launches gets a task at once",
          "[master][health]") {
  World world;
  const SessionId agent = world.agent("a");
  const SessionId framework = world.framework();
  fail_to_launch(world, agent, framework, "t");
  CHECK(offered(world, framework).empty());
  world.hang_up(agent);
  world.agent("a");
  CHECK(offered(world, framework) == std::set<std::string>{"a"});
}

TEST_CASE("an agent's row says so while the files of jobs are copied from it", "[master][health]") {
  World world;
  world.agent("a");
  const auto& moves = documents::job_file_moves;

  world.apply(moves.write("a", {.to = "b"}, 0));
  CHECK(problems_of(world, "a").at(0).kind == problem_job_files);
  CHECK(world.core->held_back_agents(world.at).empty());

  world.apply(RemoveDocument{moves.name_of("a"), moves.find(world.state, "a").revision()});
  CHECK(problems_of(world, "a").empty());
}

}  // namespace cluster::master::test
