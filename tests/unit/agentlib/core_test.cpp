// The laws of the agent's core. Effects are compared as values.
#include "agentlib/core.hpp"

#include <algorithm>

#include "tests/unit/agentlib/support.hpp"

using namespace agent_test;

namespace {

const AgentId agent{"agent-1"};
const ClusterUid home{77};

Timestamp at_ms(int ms) {
  return {.now = Time(std::chrono::milliseconds(ms)), .wall = WallTime(1000000ms + 1ms * ms)};
}

CoreOptions core_options() {
  return {.link = {.masters = {{"127.0.0.1", 5050}}, .seed = 3},
          .hostname = "host",
          .endpoint = {"127.0.0.1", 7000},
          .total = Resources::parse("cpus:2").value(),
          .isolation = "none"};
}

// A core that is connected to a master.
struct CoreWorld {
  explicit CoreWorld(std::vector<TaskRow> recovered = {}, ClusterUid cluster = home,
                     std::uint64_t term = 0)
      : core(core_options(), {.agent = agent, .cluster = cluster, .term = term},
             std::move(recovered), at_ms(0), Logger()) {}

  template <class Message>
  Effects hear(int ms, Message message) {
    Effects effects;
    core.on_message(at_ms(ms), link, wire::AgentMessage(std::move(message)), effects);
    return effects;
  }
  Effects wake(int ms) {
    Effects effects;
    core.on_time(at_ms(ms), effects);
    for (const Action& action : effects.now) {
      if (const auto* dial = std::get_if<Dial>(&action)) link = dial->link;
    }
    return effects;
  }
  Effects open(int ms) {
    Effects effects;
    core.on_link_open(at_ms(ms), link, effects);
    return effects;
  }
  Effects registered(int ms = 0, ClusterUid cluster = home) {
    wake(ms);
    open(ms);
    return hear(ms, wire::AgentRegistered{.cluster = cluster, .term = 4, .ping_interval = 1s});
  }
  Effects started(int ms, const std::string& task) {
    Effects effects;
    core.on_started(at_ms(ms), key_of(task), effects);
    return effects;
  }
  Effects ended(int ms, const std::string& task, TaskEnd end) {
    Effects effects;
    core.on_ended(at_ms(ms), key_of(task), end, effects);
    return effects;
  }

  AgentCore core;
  LinkId link;
};

TaskRow row_of(const TaskSpec& spec, TaskStatus status, bool kill_requested = false) {
  status.task = spec.id;
  status.agent = agent;
  return {.key = {framework, spec.id},
          .spec = wire::encode(spec),
          .status = std::move(status),
          .kill_requested = kill_requested};
}

Action told(LinkId link, const TaskStatus& status) {
  return Send{link, wire::AgentUpdate{.framework = framework, .status = status}};
}

TaskStatus status_of(const AgentCore& core, const std::string& task) {
  const TaskRow* row = core.tasks().find(key_of(task));
  REQUIRE(row != nullptr);
  return row->status;
}

}  // namespace

TEST_CASE("a task is written before it is launched and before anyone hears of it",
          "[agentlib][core]") {
  CoreWorld world;
  world.registered();
  TaskSpec spec = shell_task("t", "true");

  Effects effects = world.hear(5, run_task(spec));

  TaskRow row = row_of(spec, {.state = TaskState::starting, .sequence = 1, .at = at_ms(5).wall});
  CHECK(effects.now.empty());
  CHECK(effects.changes == std::vector<Change>{PutTask{row}});
  CHECK(effects.then ==
        std::vector<Action>{Launch{row.key, row.spec}, told(world.link, row.status)});
}

TEST_CASE("the last status of a finished task has its result", "[agentlib][core][stages]") {
  CoreWorld world;
  world.registered();
  for (const char* task : {"good", "killed", "wrong"}) {
    world.hear(5, run_task(shell_task(task, "true")));
    world.started(6, task);
  }
  world.hear(7, wire::KillAgentTask{.framework = framework, .task = TaskId("killed")});

  world.ended(8, "good", {.exit = TaskExit{}, .data = "yes"});
  world.ended(8, "killed", {.exit = TaskExit{}, .data = "yes"});
  world.ended(8, "wrong", {.exit = TaskExit{}, .reason = "outputs", .message = "it is missing"});

  CHECK(status_of(world.core, "good").state == TaskState::finished);
  CHECK(status_of(world.core, "good").data == Bytes("yes"));
  CHECK(status_of(world.core, "killed").state == TaskState::killed);
  CHECK(status_of(world.core, "killed").data.empty());
  CHECK(status_of(world.core, "wrong").state == TaskState::failed);
  CHECK(status_of(world.core, "wrong").reason == "outputs");
}

TEST_CASE("a task that is known is not launched again, but told of", "[agentlib][core]") {
  CoreWorld world;
  world.registered();
  TaskSpec spec = shell_task("t", "true");
  world.hear(5, run_task(spec));

  Effects effects = world.hear(6, run_task(spec));

  CHECK(effects.now.empty());
  CHECK(effects.changes.empty());
  CHECK(effects.then == std::vector<Action>{told(world.link, status_of(world.core, "t"))});
}

TEST_CASE("statuses grow by one, each written before it is told, to the end that its exit means",
          "[agentlib][core]") {
  CoreWorld world;
  world.registered();
  TaskSpec spec = shell_task("t", "exit 7");
  world.hear(5, run_task(spec));

  Effects running = world.started(6, "t");
  TaskRow row = row_of(spec, {.state = TaskState::running, .sequence = 2, .at = at_ms(6).wall});
  CHECK(running.changes == std::vector<Change>{PutTask{row}});
  CHECK(running.then == std::vector<Action>{told(world.link, row.status)});

  Effects over = world.ended(7, "t", {.exit = TaskExit{.code = 7}});
  row.status = {.task = spec.id,
                .state = TaskState::failed,
                .sequence = 3,
                .exit = TaskExit{.code = 7},
                .message = "exited with code 7",
                .agent = agent,
                .at = at_ms(7).wall};
  CHECK(over.changes == std::vector<Change>{PutTask{row}});
  CHECK(over.then == std::vector<Action>{told(world.link, row.status)});
}

TEST_CASE("how a task ended decides its state", "[agentlib][core]") {
  struct Case {
    TaskEnd end;
    bool is_killed;
    TaskState state;
  };
  auto [end, is_killed, state] = GENERATE(values<Case>({
      {{.exit = TaskExit{}}, false, TaskState::finished},
      {{.exit = TaskExit{.code = 1}}, false, TaskState::failed},
      {{.exit = TaskExit{.signal = 11}}, false, TaskState::failed},
      {{.reason = "launch_failed", .message = "no such file"}, false, TaskState::failed},
      {{.exit = TaskExit{.signal = 9}, .reason = "memory_limit"}, false, TaskState::failed},
      {{.exit = TaskExit{.signal = 9}, .reason = "machine_memory"}, false, TaskState::failed},
      {{.reason = "disk", .message = "no room"}, false, TaskState::dropped},
      {{.reason = "supervisor"}, false, TaskState::dropped},
      {{.reason = "supervisor_died"}, false, TaskState::lost},
      {{.exit = TaskExit{.signal = 15}}, true, TaskState::killed},
      {{.exit = TaskExit{}}, true, TaskState::killed},
      {{.reason = "supervisor_died"}, true, TaskState::killed},
  }));
  CoreWorld world;
  world.registered();
  world.hear(1, run_task(shell_task("t", "true")));
  world.started(2, "t");
  if (is_killed) world.hear(3, wire::KillAgentTask{framework, TaskId("t")});

  world.ended(4, "t", end);

  CHECK(status_of(world.core, "t").state == state);
  CHECK(status_of(world.core, "t").reason == end.reason);
}

TEST_CASE("while its disk is full an agent drops new tasks, without writing anything",
          "[agentlib][core]") {
  CoreWorld world;
  world.registered();
  world.hear(1, run_task(shell_task("old", "true")));
  Effects effects;
  world.core.on_problems({{.kind = "disk", .message = "the disk is full", .blocks_launches = true}},
                         effects);
  CHECK(effects.changes.empty());

  Effects refused = world.hear(2, run_task(shell_task("t", "true")));

  const TaskStatus status{.task = TaskId("t"),
                          .state = TaskState::dropped,
                          .sequence = 1,
                          .reason = "disk",
                          .message = "the disk is full",
                          .agent = agent,
                          .at = at_ms(2).wall};
  CHECK(refused.changes.empty());
  CHECK(refused.then == std::vector<Action>{told(world.link, status)});
  CHECK(status_of(world.core, "old").state == TaskState::starting);

  // There is space again, but the master has not acknowledged the refusal yet, so the answer stays
  // the same.
  world.core.on_problems({}, effects);
  CHECK(world.hear(3, run_task(shell_task("t", "true"))).then ==
        std::vector<Action>{told(world.link, status)});
  CHECK_FALSE(world.hear(4, run_task(shell_task("next", "true"))).changes.empty());
}

TEST_CASE("a registration lacks the refusals that a restarted agent would not know",
          "[agentlib][core]") {
  CoreWorld world;
  world.registered();
  world.hear(1, run_task(shell_task("stored", "true")));
  Effects effects;
  world.core.on_disk_full(at_ms(2), "no room", effects);
  world.hear(3, run_task(shell_task("refused", "true")));
  world.core.on_link_close(at_ms(4), world.link, Error{Errc::closed, "closed"}, effects);
  world.wake(5000);

  const Effects opened = world.open(5000);

  REQUIRE(opened.then.size() == 1);
  const auto& request = std::get<Send>(opened.then[0]).message.get<wire::RegisterAgentRequest>();
  REQUIRE(request.tasks.size() == 1);
  CHECK(request.tasks[0].status.task == TaskId("stored"));
  // A master that has answered talks to this very process.
  const Effects answered =
      world.hear(5001, wire::AgentRegistered{.cluster = home, .term = 4, .ping_interval = 1s});
  const Action refusal = told(world.link, status_of(world.core, "refused"));
  CHECK(std::ranges::count(answered.then, refusal) == 1);
}

TEST_CASE("an agent tells its problems when it registers, and when they change",
          "[agentlib][core]") {
  const std::vector<AgentProblem> problems{{.kind = "memory", .message = "memory is short"}};
  CoreWorld world;
  Effects effects;
  world.core.on_problems(problems, effects);
  CHECK(effects.empty());
  world.wake(0);
  const Effects opened = world.open(0);
  REQUIRE(opened.then.size() == 1);
  const auto& request = std::get<Send>(opened.then[0]).message.get<wire::RegisterAgentRequest>();
  CHECK(request.problems == problems);
  CHECK(world.hear(0, wire::AgentRegistered{.cluster = home, .term = 4, .ping_interval = 1s})
            .now.empty());

  world.core.on_problems({}, effects);

  const std::vector<Action> expected{Send{.link = world.link, .message = wire::AgentCondition{}}};
  CHECK(effects.now == expected);
}

TEST_CASE("an agent leaves a master that is older than 1.1.0, and keeps its tasks",
          "[agentlib][core]") {
  CoreWorld world({row_of(shell_task("t", "true"), {.state = TaskState::running, .sequence = 2})});
  world.wake(0);
  world.open(0);

  const Effects effects = world.hear(
      1, wire::AgentRegistered{
             .cluster = home, .term = 4, .ping_interval = 1s, .is_master_too_old = true});

  CHECK(effects.now == std::vector<Action>{Hang{world.link}});
  CHECK(effects.changes.empty());
  CHECK(effects.then.empty());
  CHECK(world.core.problem() ==
        "the master at 127.0.0.1:5050 is older than 1.1.0: upgrade the cluster to 1.1.0 first, or "
        "stop all masters and upgrade them together");
  CHECK(world.hear(2, wire::KillAgentTask{framework, TaskId("t")}).empty());
  CHECK(status_of(world.core, "t").state == TaskState::running);
  world.registered(6000);
  CHECK(world.core.is_registered());
}

TEST_CASE("after its checkpoint had no room an agent tries again later", "[agentlib][core]") {
  CoreWorld world;
  world.registered();
  Effects effects;
  world.core.on_disk_full(at_ms(10), "no room", effects);
  CHECK(world.hear(11, run_task(shell_task("t", "true"))).changes.empty());
  CHECK(world.core.deadline() <= at_ms(5010).now);
  world.wake(5010);
  CHECK_FALSE(world.hear(5011, run_task(shell_task("next", "true"))).changes.empty());
}

TEST_CASE("an ended task is forgotten only when its end is acknowledged", "[agentlib][core]") {
  CoreWorld world;
  world.registered();
  world.hear(1, run_task(shell_task("t", "true")));
  world.started(2, "t");
  world.ended(3, "t", {.exit = TaskExit{}});

  Effects early = world.hear(4, wire::AgentUpdateAck{framework, TaskId("t"), 2});
  CHECK(early.empty());

  Effects last = world.hear(5, wire::AgentUpdateAck{framework, TaskId("t"), 3});
  CHECK(last.changes == std::vector<Change>{RemoveTask{key_of("t")}});
  CHECK(last.then == std::vector<Action>{Forget{key_of("t")}});
  CHECK(world.core.tasks().size() == 0);
}

TEST_CASE("a kill terminates, and destroys when the grace is over", "[agentlib][core]") {
  CoreWorld world;
  world.registered();
  TaskSpec spec = shell_task("t", "sleep 100", 200ms);
  world.hear(1, run_task(spec));
  world.started(2, "t");

  Effects killing = world.hear(10, wire::KillAgentTask{framework, spec.id});
  TaskRow row =
      row_of(spec, {.state = TaskState::killing, .sequence = 3, .at = at_ms(10).wall}, true);
  CHECK(killing.changes == std::vector<Change>{PutTask{row}});
  CHECK(killing.then == std::vector<Action>{Terminate{row.key}, told(world.link, row.status)});

  CHECK(world.core.deadline() == at_ms(210).now);
  CHECK(world.wake(209).then.empty());
  CHECK(world.wake(210).then == std::vector<Action>{Destroy{row.key}});
  CHECK(world.wake(211).then.empty());
}

TEST_CASE("a second kill changes nothing and does not extend the grace", "[agentlib][core]") {
  CoreWorld world;
  world.registered();
  TaskSpec spec = shell_task("t", "sleep 100", 200ms);
  world.hear(1, run_task(spec));
  world.hear(10, wire::KillAgentTask{framework, spec.id});

  Effects again = world.hear(100, wire::KillAgentTask{framework, spec.id});

  CHECK(again.changes.empty());
  CHECK(again.then == std::vector<Action>{told(world.link, status_of(world.core, "t"))});
  CHECK(world.core.deadline() == at_ms(210).now);
}

TEST_CASE("a kill of an unknown task answers that it is killed", "[agentlib][core]") {
  CoreWorld world;
  world.registered();

  Effects effects = world.hear(10, wire::KillAgentTask{framework, TaskId("never")});

  CHECK(effects.changes.empty());
  REQUIRE(effects.then.size() == 1);
  const auto& send = std::get<Send>(effects.then[0]);
  const auto& update = send.message.get<wire::AgentUpdate>();
  CHECK(update.status.state == TaskState::killed);
  CHECK(update.status.task == TaskId("never"));
}

TEST_CASE("a task that can't be run is refused with its reason, and not launched",
          "[agentlib][core]") {
  CoreWorld world;
  world.registered();
  auto run = run_task(shell_task("t", "true"));
  SECTION("damaged spec") { run.spec = Bytes(ByteView("garbage")); }
  SECTION("an id that leads out of the directory") { run.task = TaskId(".."); }
  SECTION("a framework that leads out of the directory") { run.framework = FrameworkId("../x"); }
  SECTION("a command that is neither") {
    TaskSpec spec = shell_task("t", "");
    run.spec = wire::encode(spec);
  }

  Effects effects = world.hear(1, run);

  REQUIRE(effects.then.size() == 1);
  const auto& update = std::get<Send>(effects.then[0]).message.get<wire::AgentUpdate>();
  CHECK(update.status.state == TaskState::error);
  CHECK(update.status.reason == "invalid_task");
  CHECK_FALSE(update.status.message.empty());
}

TEST_CASE("a registration tells all that is known, and open updates follow it again",
          "[agentlib][core]") {
  TaskSpec spec = shell_task("t", "true");
  TaskRow row = row_of(spec, {.state = TaskState::running, .sequence = 2});
  CoreWorld world({row});
  Effects woken = world.wake(0);
  CHECK(woken.now == std::vector<Action>{Dial{world.link, {"127.0.0.1", 5050}}});

  Effects opened = world.open(1);
  CHECK(opened.now.empty());
  CHECK(opened.then ==
        std::vector<Action>{
            Send{world.link, wire::RegisterAgentRequest{.agent = agent,
                                                        .cluster = home,
                                                        .hostname = "host",
                                                        .endpoint = {"127.0.0.1", 7000},
                                                        .total = Resources::parse("cpus:2").value(),
                                                        .isolation = "none",
                                                        .tasks = {{framework, row.status}}}}});

  Effects accepted = world.hear(2, wire::AgentRegistered{.cluster = home, .ping_interval = 1s});
  CHECK(world.core.is_registered());
  CHECK(accepted.changes.empty());
  CHECK(accepted.then == std::vector<Action>{told(world.link, row.status)});
}

TEST_CASE("resources and features that change during a registration are told after it",
          "[agentlib][core]") {
  CoreWorld world;
  world.wake(0);
  auto wanted = std::get<Send>(world.open(1).then.at(0)).message.get<wire::RegisterAgentRequest>();
  Effects effects;
  SECTION("resources") {
    wanted.total = Resources::parse("cpus:3").value();
    world.core.on_total(wanted.total, effects);
  }
  SECTION("features") {
    wanted.features = {{.name = "user"}};
    world.core.on_features(wanted.features, effects);
  }
  CHECK(effects.empty());

  effects = world.hear(2, wire::AgentRegistered{.cluster = home, .ping_interval = 1s});

  CHECK(effects.then == std::vector<Action>{Send{world.link, wanted}});
}

TEST_CASE("the first registration makes the directory the cluster's, durably", "[agentlib][core]") {
  CoreWorld world({}, ClusterUid());

  Effects effects = world.registered(0, ClusterUid(5));

  CHECK(effects.changes == std::vector<Change>{PutIdentity{{agent, ClusterUid(5), 4}}});
}

TEST_CASE("a leader of an earlier term than one that was served is left, also after a restart",
          "[agentlib][core]") {
  CoreWorld first;
  Effects effects = first.registered();
  CHECK(effects.changes == std::vector<Change>{PutIdentity{{agent, home, 4}}});
  CHECK(first.hear(1, wire::AgentRegistered{.cluster = home, .term = 4, .ping_interval = 1s})
            .changes.empty());

  CoreWorld world({}, home, 5);
  effects = world.registered();  // The master's term is 4, which is older.

  CHECK(effects.now == std::vector<Action>{Hang{LinkId(1)}});
  CHECK(effects.changes.empty());
  CHECK_FALSE(world.core.is_registered());
  CHECK_THAT(world.core.problem(), Catch::Contains("replaced"));
  CHECK(world.hear(2, run_task(shell_task("t", "true"))).empty());
}

TEST_CASE("a master of another cluster is left, and the reason is told", "[agentlib][core]") {
  CoreWorld world;

  Effects effects = world.registered(0, ClusterUid(5));

  CHECK(effects.changes.empty());
  CHECK(effects.now == std::vector<Action>{Hang{world.link}});
  CHECK_FALSE(world.core.is_registered());
  CHECK(world.core.problem().find("belongs to cluster 77") != std::string::npos);
}

TEST_CASE(
    "an agent that was declared gone ends what it runs, one that is refused otherwise does not",
    "[agentlib][core]") {
  CoreWorld world;
  world.registered();
  world.hear(1, run_task(shell_task("t", "sleep 100")));
  world.started(2, "t");
  const bool is_gone = GENERATE(true, false);
  const Error why{is_gone ? Errc::closed : Errc::invalid_argument, "go away"};
  const Effects effects = world.hear(3, wire::AgentRefused{why});
  CHECK(std::count(effects.then.begin(), effects.then.end(), Action(Terminate{key_of("t")})) ==
        (is_gone ? 1 : 0));
  CHECK_FALSE(world.core.is_registered());
}

TEST_CASE("updates are told again until they are acknowledged", "[agentlib][core]") {
  CoreWorld world;
  world.registered();
  world.hear(1, run_task(shell_task("t", "true")));
  TaskStatus status = status_of(world.core, "t");
  for (int second = 1; second < 10; ++second) world.hear(second * 1000, wire::AgentPing{});

  CHECK(world.wake(10'001).then == std::vector<Action>{told(world.link, status)});

  world.hear(10'002, wire::AgentUpdateAck{framework, TaskId("t"), status.sequence});
  for (int second = 11; second < 20; ++second) world.hear(second * 1000, wire::AgentPing{});
  CHECK(world.wake(20'010).then.empty());
}

TEST_CASE("messages of a link that is over are ignored", "[agentlib][core]") {
  CoreWorld world;
  world.registered();
  LinkId old = world.link;
  Effects closed;
  world.core.on_link_close(at_ms(10), old, {Errc::closed, "reset"}, closed);

  Effects effects;
  world.core.on_message(at_ms(11), old, run_task(shell_task("t", "true")), effects);

  CHECK(effects.empty());
  CHECK(world.core.tasks().size() == 0);
}

TEST_CASE("a restarted agent goes on with kills that were asked for", "[agentlib][core]") {
  TaskSpec spec = shell_task("t", "sleep 9", 300ms);
  CoreWorld world({row_of(spec, {.state = TaskState::killing, .sequence = 3}, true)});

  CHECK(world.wake(0).then == std::vector<Action>{Terminate{key_of("t")}});
  CHECK(world.wake(300).then == std::vector<Action>{Destroy{key_of("t")}});
}

TEST_CASE("to stop with its tasks, an agent ends them and waits until that is acknowledged",
          "[agentlib][core]") {
  CoreWorld world;
  world.registered();
  world.hear(1, run_task(shell_task("t", "sleep 9")));
  world.started(2, "t");

  Effects stop;
  world.core.on_stop(at_ms(10), true, stop);
  CHECK(stop.then ==
        std::vector<Action>{Terminate{key_of("t")}, told(world.link, status_of(world.core, "t"))});
  Effects over = world.ended(20, "t", {.exit = TaskExit{.signal = 15}});
  CHECK(over.then == std::vector<Action>{told(world.link, status_of(world.core, "t"))});

  Effects last = world.hear(30, wire::AgentUpdateAck{framework, TaskId("t"), 4});
  CHECK(last.then == std::vector<Action>{Forget{key_of("t")}, Hang{world.link}, Stopped{}});
  CHECK(world.core.deadline() == time_never);
}

TEST_CASE("to stop without its tasks, an agent leaves at once and touches none",
          "[agentlib][core]") {
  CoreWorld world;
  world.registered();
  world.hear(1, run_task(shell_task("t", "sleep 9")));

  Effects stop;
  world.core.on_stop(at_ms(10), false, stop);

  CHECK(stop.changes.empty());
  CHECK(stop.then == std::vector<Action>{Hang{world.link}, Stopped{}});
}

TEST_CASE("a master that can't acknowledge does not hold a stopping agent for ever",
          "[agentlib][core]") {
  CoreWorld world;  // It has never registered.
  world.wake(0);
  Effects stop;
  world.core.on_stop(at_ms(10), true, stop);
  CHECK(stop.then.back() == Action(Stopped{}));
}

// Otherwise an agent that restarts would obey an outdated master, which runs ended tasks again.
TEST_CASE(
    "an agent whose disk is full writes a new leader's term before it forgets or refuses tasks",
    "[agentlib][core]") {
  const std::vector<Change> term_saved{PutIdentity{{.agent = agent, .cluster = home, .term = 4}}};
  const AgentProblem disk{.kind = "disk", .message = "the disk is full", .blocks_launches = true};
  CoreWorld world({row_of(shell_task("t", "true"), {.state = TaskState::finished, .sequence = 3})});
  Effects effects;
  if (GENERATE(true, false)) {
    world.core.on_problems({disk}, effects);  // The launcher sees how full the disk is.
  } else {
    world.core.on_disk_full(at_ms(0), "no room", effects);  // A write has failed.
  }
  CHECK(world.registered(1).changes == term_saved);

  CHECK(world.hear(2, wire::AgentUpdateAck{framework, TaskId("t"), 3}).changes ==
        std::vector<Change>{RemoveTask{key_of("t")}});
  CHECK(world.hear(2, wire::KillAgentTask{framework, TaskId("never")}).now.empty());
  CHECK(world.hear(2, run_task(shell_task("new", "true"))).now.empty());
}

TEST_CASE("without reserved room, a new leader's term waits for free space or another change",
          "[agentlib][core]") {
  const Change term_saved = PutIdentity{{.agent = agent, .cluster = home, .term = 4}};
  CoreWorld world({row_of(shell_task("t", "true"), {.state = TaskState::finished, .sequence = 3})});
  world.core.set_reserve(false);
  Effects effects;
  world.core.on_problems({{.kind = "disk", .message = "the disk is full", .blocks_launches = true}},
                         effects);
  CHECK(world.registered(1).changes.empty());
  CHECK(world.core.is_registered());

  SECTION("there is space again") {
    world.core.on_problems({}, effects);
    CHECK(effects.changes == std::vector<Change>{term_saved});
  }
  SECTION("the master lets the agent forget a task") {
    CHECK(world.hear(2, wire::AgentUpdateAck{framework, TaskId("t"), 3}).changes ==
          std::vector<Change>{RemoveTask{key_of("t")}, term_saved});
  }
  CHECK(world.hear(3, wire::AgentPing{}).changes.empty());
}

TEST_CASE("an agent reports its load once to each master", "[agentlib][core][reclaim]") {
  const wire::LoadReport report{.measured = Resources::parse("cpus:1").value()};
  CoreWorld world;
  Effects effects;
  world.core.on_load(report, effects);
  world.wake(0);
  world.open(0);
  const std::vector<Action> expected{Send{.link = world.link, .message = report}};
  const wire::AgentRegistered registered{.cluster = home, .term = 4, .ping_interval = 1s};
  CHECK(world.hear(0, registered).now == expected);
  world.core.on_load(report, effects);
  CHECK(effects.empty());
}
