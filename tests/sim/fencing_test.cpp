// Fencing in whole clusters. After each event, `TaskCluster::look` checks that no task with a
// volume runs on an agent that the leader takes for fenced.
#include "api/model/fencing.hpp"

#include <cstdint>

#include "sim/tasks/cluster.hpp"
#include "tests/catch.hpp"

namespace cluster::sim {
namespace {

using namespace std::chrono_literals;

// One agent runs a task with a volume, which ignores SIGTERM, and one without.
struct FencedCluster {
  explicit FencedCluster(Duration after = 5s, std::uint64_t seed = 1)
      : world(seed),
        cluster(world, network,
                {.agents = 1,
                 .resources = *Resources::parse("cpus:8"),
                 .features = {{"volumes"}, {"restart"}, {"unreachable_max"}},
                 .plan = [](auto&&...) { return TaskPlan{.stops_after = Duration::max()}; },
                 .fence_after = after}) {
    cluster.start_all();
    pass(4s);
    StageSpec stage{.name = "main", .instances = 1};
    stage.command.argv = {"run"};
    stage.resources = Resources::parse("cpus:1").value();
    stage.settings.unreachable_max = 1h;
    stage.settings.restart.restarts_max = 100;
    stage.settings.restart.delay = 2s;
    cluster.propose(
        SubmitJob{.job = {.id = JobId("web"), .kind = JobKind::service, .stages = {stage}}});
    stage.settings.volumes = {{.kind = VolumeKind::persistent, .source = "data", .target = "/d"}};
    cluster.propose(
        SubmitJob{.job = {.id = JobId("db"), .kind = JobKind::service, .stages = {stage}}});
    pass(1s);
    REQUIRE(running("db"));
  }
  ~FencedCluster() {
    cluster.crash_all();
    world.end();
  }
  void pass(Duration time) {
    const Time until = world.now() + time;
    while (world.step(until)) cluster.look();
    REQUIRE(cluster.checker().violation().value_or("") == "");
  }
  TaskId running(const char* job) const {
    for (const auto& [key, run] : agent.machine->runs()) {
      if (run.is_running && key.task.value().starts_with(job)) return key.task;
    }
    return {};
  }
  AgentFence::State fence() {
    const SimMaster* leader = cluster.leader();
    REQUIRE(leader != nullptr);
    return leader->core->fence_of(agent.disk.identity.agent, leader->host->now()).state;
  }
  void restart_agent(Duration fence_after) {
    cluster.crash(agent);
    agent.fence_after = fence_after;
    cluster.start(agent);
  }

  World world;
  Network network{world};
  TaskCluster cluster;
  SimAgent& agent = cluster.agents().front();
};

}  // namespace

TEST_CASE("fencing stops only the task with a volume, which returns with its agent",
          "[sim][fencing]") {
  FencedCluster run;
  const TaskId web = run.running("web");

  SECTION("a cut in one direction") {
    const bool is_outgoing = GENERATE(false, true);
    for (const SimMaster& master : run.cluster.masters()) {
      is_outgoing ? run.network.cut(run.agent.process.id, master.process.id)
                  : run.network.cut(master.process.id, run.agent.process.id);
    }
  }
  SECTION("a dead agent") { run.cluster.crash(run.agent); }
  SECTION("a hung agent") { run.agent.host->pause(run.world.now() + 9s, false); }
  run.pass(4s);
  CHECK(run.running("db"));
  CHECK(run.fence() == AgentFence::State::pending);
  run.pass(4s);
  CHECK_FALSE(run.running("db"));
  CHECK(run.fence() == AgentFence::State::stopped);

  run.network.heal();
  run.cluster.start_all();
  run.pass(6s);
  CHECK(run.running("db"));
  CHECK(run.running("web") == web);
}

TEST_CASE("fencing outlasts restarts of the agent and of the task", "[sim][fencing]") {
  FencedCluster run;
  run.cluster.cut_agents_off();
  run.pass(4s);

  SECTION("the agent, with any setting") { run.restart_agent(GENERATE(0s, 5s, 60s)); }
  SECTION("the task") { run.agent.machine->destroy({jobs_framework(), run.running("db")}); }
  run.pass(3s);

  CHECK_FALSE(run.running("db"));
}

TEST_CASE("fencing stops nothing in a failover, or once it is switched off", "[sim][fencing]") {
  FencedCluster run;
  const TaskId first = run.running("db");

  run.cluster.crash(*run.cluster.leader());
  run.pass(8s);
  run.restart_agent({});
  run.pass(3s);
  run.cluster.cut_agents_off();
  run.pass(8s);

  CHECK(run.running("db") == first);
  CHECK(run.fence() == AgentFence::State::none);
}

TEST_CASE("fencing gets no lease from a leader without a quorum", "[sim][fencing]") {
  FencedCluster run;
  const SimMaster& deposed = *run.cluster.leader();
  for (const SimMaster& master : run.cluster.masters()) {
    if (&master == &deposed) continue;
    run.network.cut(deposed.process.id, master.process.id);
    run.network.cut(master.process.id, deposed.process.id);
    run.cluster.cut_agents_off(&master);
  }
  const Time cut_at = run.world.now();

  run.pass(4s);
  CHECK(run.agent.machine->lease().stop_at <= cut_at + 5s);
  CHECK(run.fence() == AgentFence::State::pending);
  run.pass(7s);
  CHECK(run.fence() == AgentFence::State::stopped);
}

TEST_CASE("fencing does not count the time for which a grant was delayed", "[sim][fencing]") {
  agentlib::Fence fence({.after = 10s});
  agentlib::Effects effects;
  const auto request = fence.take_due_request(Time(100s));
  REQUIRE(request);

  fence.on_granted(Time(108s), *request, effects);

  CHECK(std::get<VolumeLease>(effects.now.at(0)) == VolumeLease{Time(110s), Time(111s)});
}

TEST_CASE("fencing holds under random faults", "[sim][fencing]") {
  const std::uint64_t seed = GENERATE(range(1u, 7u));
  CAPTURE(seed);
  FencedCluster run(2s, seed);
  Random& random = run.world.random();

  for (int i = 0; i < 25; ++i) {
    SimMaster& master = run.cluster.masters()[random.below(3)];
    switch (random.below(7)) {
      case 0: run.network.cut(master.process.id, run.agent.process.id); break;
      case 1: run.cluster.cut_agents_off(); break;
      case 2: master.host->pause(run.world.now() + 3s, random.chance(1, 2)); break;
      case 3: run.agent.host->pause(run.world.now() + 3s, false); break;
      case 4: run.restart_agent(std::chrono::seconds(2 * random.below(4))); break;
      default: run.network.heal();
    }
    run.pass(between(random, 1ms, 3s));
  }
  run.network.heal();
  run.pass(20s);

  CHECK(run.running("db"));
}

}  // namespace cluster::sim
