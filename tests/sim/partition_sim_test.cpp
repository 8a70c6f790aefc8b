// Whole clusters in partitions, with cloned agents and with restored masters.
#include <set>
#include <string>

#include "sim/tasks/cluster.hpp"
#include "tests/catch.hpp"

namespace cluster::sim {
namespace {

using namespace std::chrono_literals;

// A job with two tasks on each agent.
struct BusyCluster {
  struct Shape {
    std::uint32_t agents = 3;
    Duration task_time = Duration::max();  // Otherwise the job is a batch.
    int exit_code = 0;
    bool takes_uplinks = true;
  };
  explicit BusyCluster(Shape shape) : cluster(world, network, options_of(shape)) {
    cluster.start_all();
    pass(4s);
    StageSpec stage{.name = "main", .instances = 2 * shape.agents};
    stage.command.argv = {"run"};
    stage.resources = Resources::parse("cpus:1").value();
    const JobKind kind = shape.task_time == Duration::max() ? JobKind::service : JobKind::batch;
    REQUIRE(cluster.propose(SubmitJob{.job = {.id = JobId("j"), .kind = kind, .stages = {stage}}}));
    pass(1s);
    first = running();
    REQUIRE(first.size() == stage.instances);
  }
  ~BusyCluster() {
    cluster.crash_all();
    world.end();
  }
  static TaskClusterOptions options_of(Shape shape) {
    return {.agents = shape.agents,
            .resources = *Resources::parse("cpus:8"),
            .plan =
                [shape](auto&&...) {
                  return TaskPlan{.runs = shape.task_time, .exit = {.code = shape.exit_code}};
                },
            .takes_uplinks = shape.takes_uplinks};
  }
  void pass(Duration time) {
    const Time until = world.now() + time;
    while (world.step(until)) cluster.look();
  }
  void set_cut(std::size_t agent, bool is_cut) {
    for (const SimMaster& master : cluster.masters()) {
      const ProcessId from = cluster.agents()[agent].process.id;
      is_cut ? network.cut(from, master.process.id) : network.mend(from, master.process.id);
    }
  }
  std::set<std::string> running() {
    std::set<std::string> ids;
    for (const SimAgent& agent : cluster.agents()) {
      for (const auto& [key, run] : agent.machine->runs()) {
        if (run.is_running) ids.insert(key.task.value());
      }
    }
    return ids;
  }
  const ClusterState& state() {
    REQUIRE(cluster.leader() != nullptr);
    return cluster.leader()->registry->state();
  }
  const JobRecord& job() { return *state().find(JobId("j")); }
  std::string violation() { return cluster.checker().violation().value_or(""); }

  World world{1};
  Network network{world};
  TaskCluster cluster;
  std::set<std::string> first;
};

}  // namespace

TEST_CASE("all tasks survive a long partition and a failover in it", "[sim][partition]") {
  BusyCluster run({.agents = GENERATE(1u, 2u, 3u)});
  run.cluster.checker().expect_survival(true);
  run.cluster.cut_agents_off();
  run.pass(15s);
  run.cluster.crash(*run.cluster.leader());
  run.pass(6s);
  run.network.heal();
  run.pass(3s);
  CHECK(run.running() == run.first);
  CHECK(run.state().open_tasks() == run.first.size());
  CHECK(run.job().tasks[0][0].losses == 0);
  CHECK(run.violation() == "");
}

TEST_CASE("a batch that has finished during a partition does not run again", "[sim][partition]") {
  BusyCluster run({.agents = 1, .task_time = 4s});
  run.cluster.cut_agents_off();
  run.pass(6s);
  run.network.heal();
  run.pass(2s);
  CHECK(run.job().state == JobState::succeeded);
  CHECK(run.violation() == "");
}

TEST_CASE("failures during a partition count once", "[sim][partition]") {
  BusyCluster run({.agents = 1, .task_time = 2s, .exit_code = 1});
  run.cluster.cut_agents_off();
  run.pass(6s);
  run.network.heal();
  run.pass(8s);
  CHECK_FALSE(run.state().events().empty());
  CHECK(run.violation() == "");
}

TEST_CASE("a machine that joins while its pool deletes it gets no tasks", "[sim][partition]") {
  BusyCluster run({.agents = 1});
  const PoolMachineState state = GENERATE(PoolMachineState::created, PoolMachineState::deleting);
  const std::string id = "cloud-0123456789";
  // The controller leaves the pool of a newer version as it is.
  run.cluster.propose(
      documents::pools.write("cloud", {.spec = {.name = "cloud"}, .newer = {{"later", "1"}}}, 0));
  run.cluster.propose(
      documents::pool_machines.write(id, {.info = {.id = id, .state = state}, .pool = "cloud"}, 0));
  run.cluster.propose(SetService{AgentId("agent-1"), AgentRecord::Service::draining, {}});
  run.pass(1s);

  SimAgent& late = run.cluster.add_agent();
  late.attributes[pool_machine_attribute] = id;
  run.cluster.start(late);
  run.pass(5s);

  CHECK(late.machine->is_idle() == (state == PoolMachineState::deleting));
}

TEST_CASE("a leader that agents without homes cannot reach hands over once", "[sim][partition]") {
  BusyCluster run({.agents = GENERATE(1u, 3u), .takes_uplinks = false});
  const std::uint64_t terms = run.cluster.terms();
  run.cluster.cut_agents_off(run.cluster.leader());
  run.pass(10s);
  CHECK(run.cluster.terms() == terms + 1);
  for (const SimAgent& agent : run.cluster.agents()) CHECK(agent.driver->core().is_registered());
  CHECK(run.running() == run.first);
}

TEST_CASE("the tasks of a rack are spread over the rest, and killed if it returns",
          "[sim][partition]") {
  BusyCluster run({.agents = 4});
  for (const std::size_t agent : {0u, 1u}) run.set_cut(agent, true);
  run.pass(5s);
  for (const std::size_t agent : {2u, 3u}) {
    CHECK(run.cluster.agents()[agent].machine->runs().size() == 4);
  }
  CHECK(run.state().ended_tasks().empty());
  run.network.heal();
  run.pass(2s);
  CHECK(run.running().size() == 8);
  CHECK(run.violation() == "");
}

TEST_CASE("the first agent that returns does not replace the tasks of its neighbours",
          "[sim][partition]") {
  BusyCluster run({.agents = 2});
  run.cluster.propose(SetService{AgentId("agent-2"), AgentRecord::Service::deactivated, {}});
  for (const std::size_t agent : {0u, 1u}) {
    run.set_cut(agent, true);
    run.pass(3s);
  }
  REQUIRE(run.state().open_tasks() == 0);
  run.set_cut(0, false);
  run.pass(800ms);
  const bool returns = GENERATE(true, false);
  run.set_cut(1, !returns);
  run.pass(4s);
  CHECK(run.state().open_tasks() == 4);
  CHECK((run.running() == run.first) == returns);
}

TEST_CASE("a clone gets nothing, also from the next leader", "[sim][partition]") {
  BusyCluster run({.agents = 1});
  const SimAgent& clone = run.cluster.clone(run.cluster.agents()[0]);
  run.pass(4s);
  run.cluster.crash(*run.cluster.leader());
  run.pass(12s);
  CHECK(clone.driver->core().registrations() == 0);
  CHECK(run.running() == run.first);
}

TEST_CASE("restored masters use no attempt twice", "[sim][partition]") {
  BusyCluster run({.agents = 1});
  const MastersBackup backup = run.cluster.back_up();
  run.cluster.propose(KillTask{{jobs_framework(), TaskId("j.main.0.1")}});
  run.pass(2s);
  REQUIRE(run.running().contains("j.main.0.2"));
  run.cluster.restore(backup);
  run.pass(6s);
  CHECK(run.running() == std::set<std::string>{"j.main.0.1002", "j.main.1.1"});
  CHECK(run.violation() == "");
}

TEST_CASE("the checker finds an agent that a partition has cost", "[sim][partition]") {
  BusyCluster run({.agents = 2});
  run.cluster.checker().expect_survival(true);
  run.set_cut(0, true);
  run.pass(4s);
  run.network.heal();
  run.pass(2s);
  CHECK_THAT(run.violation(), Catch::Contains("was given up"));
}

TEST_CASE("the checker finds a clone that the masters cannot tell from the original",
          "[sim][partition]") {
  BusyCluster run({.agents = 1});
  SimAgent& original = run.cluster.agents()[0];
  SimAgent& clone = run.cluster.clone(original);
  run.cluster.crash(clone);
  clone.name = original.name;
  clone.disk.tasks.clear();
  run.cluster.start(clone);
  run.pass(2s);
  CHECK_THAT(run.violation(), Catch::Contains("runs twice"));
}

}  // namespace cluster::sim
