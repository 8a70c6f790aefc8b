// Tests what the leader does when many agents fall silent, and when two processes have one id.
#include "api/model/task_ends.hpp"
#include "master/handover.hpp"
#include "master/loss_policy.hpp"
#include "master/parts/activity.hpp"
#include "tests/unit/master/world.hpp"

namespace cluster::master::test {
namespace {

// Agent "a" runs task "t" of framework "f".
struct Fleet : World {
  Fleet() {
    apply(BeginTerm{.term = 1, .leader = NodeId(1), .cluster = options.cluster});
    original = description("a", "cpus:4;mem:1000");
    original.boot = "boot-1";
    original.directory = "inode-1";
    first = connect(original);
    const SessionId scheduler = framework("f", 24h);
    accept(scheduler, offers(scheduler).at(0).id, {task_spec("t")});
    apply_all();
    copy = original;
    copy.boot = "boot-2";
    copy.hostname = "other";
    copy.endpoint.host = "10.0.0.2";
    original.tasks = {{FrameworkId("f"), status("t", TaskState::running, 2)}};
  }
  SessionId connect(const wire::RegisterAgentRequest& request, std::string from = "10.0.0.1:9") {
    const SessionId session = open(Lane::agent, {.caller = {.from = std::move(from)}});
    agent_says(session, request);
    apply_all();
    return session;
  }
  void pass(Duration time, const std::vector<SessionId>& answering = {}) {
    for (; time > 0s; time -= 1s) {
      advance(1s);
      for (const SessionId session : answering) agent_says(session, wire::AgentPong{});
      apply_all();
    }
  }
  const TaskStatus& task() const { return state.find({FrameworkId("f"), TaskId("t")})->status; }
  std::size_t unreachable() const { return state.unreachable_agents().size(); }
  std::string problem() const {
    const auto problems = core->problems_of(AgentId("a"), at.now);
    return problems.empty() ? "" : problems.front().message;
  }

  wire::RegisterAgentRequest original;
  wire::RegisterAgentRequest copy;
  SessionId first;
};

}  // namespace

TEST_CASE("no agent is lost while none answers, but frameworks hear of it in the end",
          "[master][partition]") {
  Fleet world;
  world.agent("b");
  if (GENERATE(false, true)) world.lead();
  world.pass(2min);
  CHECK(world.task().state == TaskState::staging);
  CHECK_THAT(world.problem(), Catch::Contains("not replaced while no agent answers"));
  world.pass(10min);
  CHECK(world.unreachable() == 0);
  CHECK(world.task().state == TaskState::lost);
  CHECK(world.heard<wire::KillAgentTask>(world.connect(world.original)).size() == 1);
}

TEST_CASE("a rack's tasks are lost in several commits, and an agent may return between them",
          "[master][partition]") {
  Fleet world;
  const SessionId scheduler = world.framework("g", 24h);
  for (const std::string id : {"x", "y", "z"}) {
    world.agent(id, "cpus:1000;mem:1000000");
    for (int i = 0; i < 150; ++i) {
      world.apply(LaunchTask{{.key = {FrameworkId("g"), TaskId(id + std::to_string(i))},
                              .agent = AgentId(id),
                              .resources = resources("cpus:1")}});
    }
  }
  REQUIRE(world.state.open_tasks() == 451);
  std::vector<SessionId> others{world.first};
  for (int i = 0; i < 60; ++i) others.push_back(world.agent("b" + std::to_string(i)));
  for (int i = 0; i < 100 && world.proposals<LoseAgent>().empty(); ++i) {
    for (const SessionId session : others) world.agent_says(session, wire::AgentPong{});
    world.scheduler_says(scheduler, wire::SchedulerPong{});
    world.advance(1s);
  }
  REQUIRE(world.proposals<LoseAgent>().size() == 1);

  world.agent("y", "cpus:1000;mem:1000000");

  CHECK(world.unreachable() == 2);
  CHECK(world.state.find(AgentId("y"))->state == AgentRecord::State::registered);
}

TEST_CASE("a partition never makes discovery visit the tasks of all agents at once",
          "[master][partition]") {
  std::size_t visited = 0;
  Fleet world;
  for (int i = 0; i < 299; ++i) world.agent("b" + std::to_string(i));
  world.core->activity().observe(
      [&](const LiveChange& change) { visited += change.agent && !change.is_load ? 1 : 0; });

  std::size_t total = 0;
  for (int second = 0; second < 30; ++second) {
    world.pass(1s);
    CHECK(visited <= 64);
    total += std::exchange(visited, 0);
  }

  CHECK(total == 300);
  CHECK_THAT(world.problem(), Catch::Contains("not replaced while no agent answers"));
}

TEST_CASE("a move to another home rescinds no offer", "[master][home]") {
  Fleet world;
  const SessionId before = world.agent("b");
  wire::RegisterAgentRequest request = world.description("b", "cpus:4;mem:1000");
  request.is_moving = GENERATE(false, true);
  world.advance(1s);

  const SessionId after = world.connect(request, "");

  CHECK(world.heard<wire::AgentRegistered>(after).size() == 1);
  CHECK_FALSE(world.is_open(before));
  CHECK(world.core->counters().offers_rescinded == (request.is_moving ? 0U : 1U));
}

TEST_CASE("an agent may have another address at its next home", "[master][home]") {
  Fleet world;
  world.copy.is_moving = true;
  CHECK_FALSE(world.is_open(world.connect(world.copy, "10.0.1.1:9")));
  CHECK_FALSE(world.is_open(world.connect(world.original, "10.0.1.1:9")));

  world.original.is_moving = true;
  const SessionId moved = world.connect(world.original, "10.0.1.1:9");

  CHECK(world.heard<wire::AgentRegistered>(moved).size() == 1);
}

TEST_CASE("a kill does not wait for the end of a partition", "[master][partition]") {
  Fleet world;
  world.agent("b");
  world.apply(KillTask{{FrameworkId("f"), TaskId("t")}});
  world.pass(17s);
  CHECK(world.task().state == TaskState::lost);
}

TEST_CASE("a dead majority is given up after the partition timeout", "[master][partition]") {
  Fleet world;
  world.agent("b");
  const SessionId survivor = world.agent("c");
  world.pass(2min, {survivor});
  CHECK(world.unreachable() == 0);
  world.pass(10s, {survivor});
  CHECK(world.unreachable() == 2);
  CHECK(world.task().message == "its agent did not answer for 15s");
}

TEST_CASE("after a partition, the last agent has a full timeout to return", "[master][partition]") {
  Fleet world;
  world.agent("b");
  world.pass(1min);
  const SessionId back = world.agent("b");
  world.pass(14s, {back});
  CHECK(world.unreachable() == 0);
  world.pass(3s, {back});
  CHECK(world.unreachable() == 1);
}

TEST_CASE("the pause after a loss grows with the tasks to replace", "[master][partition]") {
  const MasterOptions options{};
  LossPolicy policy(options);
  const auto [tasks, pause] =
      GENERATE(table<std::size_t, Duration>({{0, 1s}, {200, 4s}, {9000, 15s}}));
  const Time now(1h);
  policy.on_loss(now, tasks);
  CHECK_FALSE(policy.may_lose(now + pause - 1ms));
  CHECK(policy.may_lose(now + pause));
}

TEST_CASE("a share of the agents is lost at once, and the rest one by one", "[master][partition]") {
  const auto [percent, dead, at_once] = GENERATE(
      table<std::uint32_t, int, std::size_t>({{0, 8, 1}, {25, 8, 5}, {100, 8, 8}, {100, 11, 0}}));
  Fleet world;
  world.options.agent_loss_burst_percent = percent;
  world.lead();
  std::vector<SessionId> living;
  for (int i = 1; i < 20; ++i) {
    const SessionId session = world.agent("n" + std::to_string(i));
    if (i >= dead) living.push_back(session);
  }

  for (int i = 0; i < 20 && world.unreachable() == 0; ++i) world.pass(1s, living);

  CHECK(world.unreachable() == at_once);
  world.pass(1s, living);
  CHECK(world.unreachable() == at_once + (percent < 100 ? 1 : 0));
}

TEST_CASE("another burst waits for the partition timeout, and while agents return",
          "[master][partition]") {
  const MasterOptions options{};
  LossPolicy policy(options);
  const auto losses = [&](Duration at, LossPolicy::Census census) {
    policy.observe(Time(at), census);
    int count = 0;
    for (; policy.may_lose(Time(at)); ++count) policy.on_loss(Time(at), 30);
    return count;
  };
  CHECK(losses(0s, {.responsive = 900, .silent = 100}) == 50);
  CHECK(losses(1min, {.responsive = 900, .silent = 50}) == 1);
  CHECK(losses(4min, {.responsive = 901, .silent = 48}) == 1);
  CHECK(losses(5min, {.responsive = 901, .silent = 47}) == 46);
}

TEST_CASE("no agent is lost while a new leader is still admitting them", "[master][partition]") {
  const MasterOptions options{};
  LossPolicy policy(options);
  Time now(1h);
  for (std::size_t back = 0; back <= 990; back += 10) {
    now += 1s;
    policy.observe(now, {.responsive = back, .silent = 1000 - back});
    REQUIRE_FALSE(policy.may_lose(now));
  }
  CHECK(policy.may_lose(now + options.agent_timeout));
}

TEST_CASE("agents that wait for a slow new leader are neither lost nor reported",
          "[master][partition]") {
  const int at_once = GENERATE(1, 40);
  Fleet world;
  for (int i = 0; i < 60; ++i) world.agent("n" + std::to_string(i));
  world.apply(KillTask{{FrameworkId("f"), TaskId("t")}});
  world.lead();
  const std::size_t events = world.state.events().size();

  std::vector<SessionId> admitted;
  for (int i = 0; i < 60; ++i) {
    if (i >= at_once) world.pass(2s, admitted);
    admitted.push_back(world.agent("n" + std::to_string(i)));
  }

  CHECK(world.core->counters().agents_lost == 0);
  CHECK(world.state.events().size() == events);
  CHECK(world.task().state == TaskState::staging);
  // An agent that reconnects all the time does not protect the one that never comes.
  for (int i = 0; i < 20; ++i) {
    admitted.front() = world.agent("n0");
    world.pass(1s, admitted);
  }
  CHECK(world.unreachable() == 1);
}

TEST_CASE("a new leader of many agents has more time before a handover", "[master][partition]") {
  World world;
  for (int i = 0; i < 200; ++i) world.agent("n" + std::to_string(i));
  Handover handover(15s);
  handover.reset(Time(0s));
  const auto all_report = [&](Time now) {
    bool takes_over = false;
    for (const auto& [id, agent] : world.state.agents())
      takes_over |= handover.on_report(now += 1ms, world.state, id);
    return takes_over;
  };
  CHECK_FALSE(all_report(Time(18s)));
  CHECK(all_report(Time(19s)));
}

TEST_CASE("a follower asks to lead only for a recent majority of agents", "[master][partition]") {
  World world;
  for (const char* name : {"a", "b", "c"}) world.agent(name);
  Handover handover(15s);
  handover.reset(Time(0s));
  const auto reports = [&](Duration at, const char* agent) {
    return handover.on_report(Time(at), world.state, AgentId(agent));
  };
  CHECK_FALSE(reports(1s, "b"));
  CHECK_FALSE(reports(20s, "a"));
  CHECK_FALSE(reports(21s, "a"));
  CHECK_FALSE(reports(22s, "unknown"));
  CHECK_FALSE(reports(100s, "b"));
  CHECK(reports(101s, "c"));
}

TEST_CASE("a copy of a connected agent is rejected, and both are named", "[master][clones]") {
  Fleet world;
  SECTION("from a disk image") {}
  SECTION("from the snapshot of a running machine") { world.copy.boot = world.original.boot; }
  SECTION("of an earlier version") { world.copy.boot = world.copy.directory = ""; }
  for (int i = 0; i < 6; ++i) {
    CHECK_FALSE(world.is_open(world.connect(world.copy, "10.0.0.2:9")));
    world.pass(5s, {world.first});
  }
  CHECK(world.is_open(world.first));
  CHECK_THAT(world.problem(),
             Catch::Contains("10.0.0.2:6000") && Catch::Contains("127.0.0.1:6000"));
  world.pass(15s, {world.first});
  CHECK(world.problem() == "");
}

TEST_CASE("a copy does not win the race for a new leader", "[master][clones]") {
  Fleet world;
  world.lead();
  CHECK_FALSE(world.is_open(world.connect(world.copy)));
  CHECK(world.is_open(world.connect(world.original)));
  CHECK(world.task().state == TaskState::staging);
}

TEST_CASE("an agent that restarts, reboots or changes its address registers at once",
          "[master][clones]") {
  Fleet world;
  world.hang_up(world.first);
  std::string from = "10.0.0.1:10";
  SECTION("another address") {
    world.original.hostname = world.original.endpoint.host = "new";
    from = "10.0.0.3:9";
  }
  SECTION("a reboot, with any port") {
    world.original.boot = "boot-2";
    world.original.endpoint.port = 7;
  }
  SECTION("files restored in place") { world.original.directory = "inode-2"; }
  CHECK(world.heard<wire::AgentRegistered>(world.connect(world.original, from)).size() == 1);
  CHECK(world.task().state == TaskState::staging);
}

TEST_CASE("a copy replaces a silent original, and gets none of its tasks", "[master][clones]") {
  Fleet world;
  world.agent("b");  // It is silent too, so the task stays open.
  world.hang_up(world.first);
  for (int i = 0; i < 3; ++i) {
    CHECK_FALSE(world.is_open(world.connect(world.copy)));
    world.pass(5s);
  }
  const SessionId moved = world.connect(world.copy);
  CHECK(world.is_open(moved));
  CHECK(world.heard<wire::RunTask>(moved).empty());
  CHECK(world.task().reason == "agent_replaced");
  const auto refused = world.heard<wire::AgentRefused>(world.connect(world.original));
  CHECK(refused.at(0).error.code == Errc::closed);  // It kills the task.
}

TEST_CASE("restored masters do not send a task that its agent has forgotten", "[master][clones]") {
  Fleet world;
  world.options.cluster = ClusterUid(78);
  world.lead();
  const bool still_runs = GENERATE(false, true);
  if (!still_runs) world.original.tasks.clear();
  CHECK(world.heard<wire::RunTask>(world.connect(world.original)).empty());
  CHECK(world.task().reason == (still_runs ? "" : "masters_restored"));
}

TEST_CASE("clean shutdowns do not fail a batch, and its message names the exit code once",
          "[master][partition]") {
  const std::uint32_t format = GENERATE(9u, 10u);
  World world(format);
  world.apply(RegisterAgent{{.id = AgentId("a"), .hostname = "a", .total = resources("cpus:4")}});
  world.apply(RegisterFramework{{.id = jobs_framework(), .name = "jobs"}});
  StageSpec stage{.name = "main"};
  stage.command.argv = {"true"};
  stage.resources = resources("cpus:1");
  const JobId id("j");
  world.apply(SubmitJob{.job = {.id = id, .stages = {stage}}});
  const auto after_ends = [&](const TaskStatus& end) {
    for (std::uint32_t attempt = 1; attempt <= losses_max(stage.attempts_max); ++attempt) {
      const TaskKey key{jobs_framework(), TaskId("t" + std::to_string(attempt))};
      world.apply(
          LaunchTask{{.key = key, .agent = AgentId("a"), .job = JobRef{id, 0, 0, attempt}}});
      world.apply(EndTask{.key = key, .status = end});
    }
    return *world.state.find(id);
  };
  TaskStatus end{.state = TaskState::lost, .reason = "machine_restarted"};
  SECTION("crashes") { CHECK(after_ends(end).state == JobState::failed); }
  SECTION("shutdowns") {
    end.message = stopped_by_shutdown;
    CHECK(after_ends(end).state == (format == 10 ? JobState::active : JobState::failed));
  }
  SECTION("failures") {
    end = {.state = TaskState::failed, .message = "exited with code 1"};
    end.exit = TaskExit{.code = 1};
    CHECK_THAT(after_ends(end).message,
               Catch::EndsWith(format == 10 ? ": exit code 1" : "exit code 1: exited with code 1"));
  }
}

}  // namespace cluster::master::test
