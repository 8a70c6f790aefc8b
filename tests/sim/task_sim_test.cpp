// Whole clusters under seeded faults: some hundred seeds, and a test that the checker detects
// errors.
#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "sim/log_run.hpp"
#include "sim/network.hpp"
#include "sim/paths.hpp"
#include "sim/tasks/checker.hpp"
#include "sim/tasks/cluster.hpp"
#include "tests/catch.hpp"

using namespace cluster;
using namespace cluster::sim;

namespace {

LogRunResult run_tasks_of(std::uint64_t seed) {
  return run_log({.seed = seed, .workload = WorkloadKind::tasks});
}

const TaskKey key{FrameworkId("f"), TaskId("t")};

// A state with one launched task, and the checker that has seen its entries.
struct Launched {
  Launched() {
    apply(state.raise_to_served());
    apply(RegisterFramework{{.id = key.framework, .name = "f"}});
    apply(RegisterAgent{{.id = AgentId("a"), .hostname = "a"}});
    apply(LaunchTask{{.key = key, .agent = AgentId("a")}});
  }
  void apply(const ClusterCommand& command) {
    at = at.next();
    const auto events = state.apply(at, command);
    checker.on_entry(at, events, state);
  }
  void end(TaskState how) {
    TaskStatus status{.task = key.task, .state = how, .sequence = 3};
    if (how == TaskState::killed) status.reason = "framework";
    apply(EndTask{.key = key, .status = status});
  }
  std::string violation() const { return checker.violation().value_or(""); }

  ClusterState state;
  Position at;
  TaskChecker checker;
};

// Notes the messages that arrive.
struct Listener final : runtime::SessionHandler {
  void on_open(runtime::SessionId, const Endpoint&) override {}
  void on_message(runtime::SessionId, Bytes message) override { heard += message.view(); }
  void on_close(runtime::SessionId, const Error&) override {}
  std::string heard;
};

// A cluster with three agents and no faults, some seconds after its start.
struct Undisturbed {
  Undisturbed(std::uint64_t seed, std::size_t masters)
      : world(seed), cluster(world, network, options_of(masters)) {
    cluster.start_all();
    go_on();
  }
  ~Undisturbed() {
    cluster.crash_all();
    world.end();
  }
  void go_on() {
    const Time until = world.now() + std::chrono::seconds(5);
    while (world.step(until)) cluster.look();
  }
  TaskClusterOptions options_of(std::size_t masters) {
    TaskClusterOptions options{.masters = masters, .resources = *Resources::parse("cpus:8")};
    options.plan = [](auto&&...) { return TaskPlan{}; };
    options.on_entry = [this](Position, const std::vector<ClusterEvent>& events, auto&) {
      for (const ClusterEvent& event : events) {
        if (event.kind == ClusterEvent::Kind::task_launched) launched_on.push_back(event.agent);
      }
    };
    return options;
  }

  std::vector<AgentId> launched_on;  // In the order of the log, for each master that applies it.
  World world;
  Network network{world};
  TaskCluster cluster;
};

}  // namespace

TEST_CASE("a message that arrives at the end of a pause does not overtake earlier ones",
          "[sim][tasks]") {
  using std::chrono::microseconds;
  World world(1);
  Network network(world);
  SimTransport master(network, ProcessId(1));
  SimTransport agent(network, ProcessId(2));
  const Endpoint address{"master", 1};
  Listener at_master;
  Listener at_agent;
  master.serve(*master.listen(address), runtime::Lane::agent, &at_master);
  const runtime::SessionId session = agent.dial(address, runtime::Lane::agent, at_agent, {});
  const auto run = [&](int time) {
    const Time until = world.now() + microseconds(time);
    while (world.step(until)) continue;
  };
  run(1000);

  const auto send_in = [&](int delay, const char* text) {
    network.faults.delay_min = network.faults.delay_max = microseconds(delay);
    agent.send(session, Bytes(ByteView(text)));
  };
  network.pause(ProcessId(1), world.now() + microseconds(300));
  send_in(100, "run ");
  run(50);
  send_in(250, "kill ");
  run(1000);
  CHECK(at_master.heard == "run kill ");
}

TEST_CASE("agents of a new cluster register at their first attempt", "[sim][tasks]") {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    INFO("seed " << seed);
    Undisturbed run(seed, seed % 2 == 0 ? 3 : 1);
    REQUIRE(run.cluster.leader() != nullptr);
    CHECK(run.cluster.unsettled() == "");
    CHECK(run.cluster.leader()->core->counters().agent_registrations == 3);
  }
}

TEST_CASE("launches for one agent follow each other in the log, so that they are sent together",
          "[sim][tasks]") {
  Undisturbed run(1, 1);
  StageSpec stage{.name = "main", .instances = 12};
  stage.command.argv = {"true"};
  stage.resources = Resources::parse("cpus:1").value();
  REQUIRE(run.cluster.propose(SubmitJob{.job = {.id = JobId("j"), .stages = {stage}}}));
  run.go_on();
  std::vector<AgentId>& agents = run.launched_on;
  CHECK(agents.size() == 12);
  CHECK(std::unique(agents.begin(), agents.end()) - agents.begin() == 3);
}

TEST_CASE("the tasks of a job share entries and specs, and need no acknowledgement",
          "[sim][tasks]") {
  std::map<ClusterEvent::Kind, std::set<Position>> entries;
  Undisturbed run(1, 1);
  registry::RegistryDriver& replica = *run.cluster.leader()->registry;
  std::set<const char*> specs;
  replica.subscribe([&](Position at, const std::vector<ClusterEvent>& events) {
    for (const ClusterEvent& event : events) {
      entries[event.kind].insert(at);
      if (event.kind == ClusterEvent::Kind::task_launched)
        specs.insert(replica.state().find(event.task)->spec.data());
    }
  });
  StageSpec stage{.name = "main", .instances = 9};
  stage.command.argv = {"true"};
  stage.resources = Resources::parse("cpus:1").value();

  REQUIRE(run.cluster.propose(SubmitJob{.job = {.id = JobId("j"), .stages = {stage}}}));
  run.go_on();
  REQUIRE(run.cluster.propose(StopJob{.job = JobId("j")}));
  run.go_on();

  CHECK(replica.state().history().size() == 9);
  CHECK(specs.size() == 1);
  CHECK(entries[ClusterEvent::Kind::task_launched].size() == 1);
  CHECK(
      (entries[ClusterEvent::Kind::task_acknowledged] == entries[ClusterEvent::Kind::task_ended]));
  CHECK(entries[ClusterEvent::Kind::refused].empty());
}

TEST_CASE("every task of a cluster ends once whatever fails, and many things fail in 250 seeds",
          "[sim][tasks]") {
  Coverage paths;
  std::uint64_t ended = 0;
  for (std::uint64_t seed = 1; seed <= 250; ++seed) {
    INFO("seed " << seed << ": cluster sim --workload tasks --seeds " << seed);
    LogRunResult result = run_tasks_of(seed);
    CHECK(result.violation == "");
    paths.add(result.coverage);
    ended += result.acknowledged;
  }
  CHECK(ended > 1500);
  CHECK(paths.missing(rare_paths(WorkloadKind::tasks)) == Paths());
}

TEST_CASE("clusters survive the faults that only later seeds have", "[sim][tasks]") {
  Coverage paths;
  for (std::uint64_t seed = harder_seeds; seed < harder_seeds + 200; ++seed) {
    INFO("seed " << seed << ": cluster sim --workload tasks --seeds " << seed);
    const LogRunResult result = run_tasks_of(seed);
    CHECK(result.violation == "");
    paths.add(result.coverage);
  }
  CHECK(paths.missing(harder_paths(WorkloadKind::tasks)) == Paths());
}

TEST_CASE("the same seed gives a cluster the same history", "[sim][tasks]") {
  const LogRunResult first = run_tasks_of(5);
  const LogRunResult again = run_tasks_of(5);

  CHECK(first.fingerprint == again.fingerprint);
  CHECK(first.steps == again.steps);
  CHECK(first.fingerprint != run_tasks_of(6).fingerprint);
}

TEST_CASE("the terms of a history are the times that a master began to lead", "[sim][tasks]") {
  for (const WorkloadKind kind :
       {WorkloadKind::tasks, WorkloadKind::services, WorkloadKind::schedules}) {
    const LogRunResult result = run_log({.seed = 5, .workload = kind});
    CHECK(result.terms >= 1);
    CHECK(result.terms < 1000);
  }
}

TEST_CASE("the checker accepts a task that is started once and ends as its process did",
          "[sim][tasks]") {
  Launched task;
  task.checker.on_process_started(key, 0);
  CHECK(task.checker.is_running(key));
  task.checker.on_update(key.framework, 1,
                         {.task = key.task, .state = TaskState::running, .sequence = 2});
  task.checker.on_process_ended(key, TaskExit{});
  task.end(TaskState::finished);
  task.checker.on_update(key.framework, 1,
                         {.task = key.task, .state = TaskState::finished, .sequence = 3});

  CHECK(task.violation() == "");
  CHECK_FALSE(task.checker.is_running(key));
}

TEST_CASE("the checker finds tasks that are started too often, too early or too late",
          "[sim][tasks]") {
  Launched twice;
  twice.checker.on_process_started(key, 0);
  twice.checker.on_process_ended(key, TaskExit{});
  twice.checker.on_process_started(key, 0);
  CHECK_THAT(twice.violation(), Catch::Contains("was started 2 times"));

  TaskChecker early;
  early.on_process_started(key, 0);
  CHECK_THAT(early.violation().value_or(""), Catch::Contains("was started 1 times"));

  Launched late;
  late.end(TaskState::killed);
  late.checker.on_process_started(key, 0);
  CHECK_THAT(late.violation(), Catch::Contains("is started although"));
}

TEST_CASE("the checker finds ends that are recorded or reported wrongly", "[sim][tasks]") {
  Launched running;
  running.checker.on_process_started(key, 0);
  running.end(TaskState::finished);
  CHECK_THAT(running.violation(), Catch::Contains("still runs"));

  Launched failed;
  failed.checker.on_process_started(key, 0);
  failed.checker.on_process_ended(key, TaskExit{.code = 1});
  failed.end(TaskState::finished);
  CHECK_THAT(failed.violation(), Catch::Contains("did not succeed"));

  Launched told;
  told.end(TaskState::killed);
  told.checker.on_update(key.framework, 1,
                         {.task = key.task, .state = TaskState::lost, .sequence = 3});
  CHECK_THAT(told.violation(), Catch::Contains("the state says"));
}

TEST_CASE("the checker finds updates in the wrong order", "[sim][tasks]") {
  Launched task;
  task.checker.on_process_started(key, 0);
  const auto running = [](std::uint64_t sequence) {
    return TaskStatus{.task = key.task, .state = TaskState::running, .sequence = sequence};
  };
  task.checker.on_update(key.framework, 1, running(3));
  task.checker.on_update(key.framework, 2, running(2));  // Another client may be told again.
  CHECK(task.violation() == "");
  task.checker.on_update(key.framework, 2, running(2));
  CHECK_THAT(task.violation(), Catch::Contains("after number 2"));
}
