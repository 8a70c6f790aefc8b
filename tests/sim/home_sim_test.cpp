// Agents and their home masters in whole clusters.
#include <algorithm>
#include <set>
#include <string>

#include "sim/tasks/homes.hpp"
#include "tests/catch.hpp"

namespace cluster::sim {
namespace {

using namespace std::chrono_literals;

// Each agent runs a task with a volume, which stops when the agent's lease ends.
struct HomeCluster {
  explicit HomeCluster(std::uint64_t seed, TaskClusterOptions options = {.agents = 8})
      : world(seed), cluster(world, network, completed(std::move(options))) {
    cluster.start_all();
    pass(4s);
    // Agents that start during an election may all end up at its winner.
    for (SimAgent& agent : cluster.agents()) {
      cluster.crash(agent);
      cluster.start(agent);
    }
    pass(4s);
    submit("db");
    cluster.checker().expect_survival(true);
  }
  ~HomeCluster() {
    cluster.crash_all();
    world.end();
  }
  static TaskClusterOptions completed(TaskClusterOptions options) {
    options.resources = *Resources::parse("cpus:8");
    options.features = {{"volumes"}};
    options.plan = [](auto&&...) { return TaskPlan{}; };
    options.fence_after = 5s;
    return options;
  }
  void pass(Duration time) {
    const Time until = world.now() + time;
    while (world.step(until)) cluster.look();
    REQUIRE(cluster.checker().violation().value_or("") == "");
  }
  void submit(const std::string& name) {
    for (const SimAgent& agent : cluster.agents()) {
      const std::string id = name + "-" + agent.name;
      StageSpec stage{.name = "main", .instances = 1};
      stage.command.argv = {"run"};
      stage.resources = Resources::parse(name == "db" ? "cpus:5" : "cpus:2").value();
      stage.settings.volumes = {{.kind = VolumeKind::persistent, .source = id, .target = "/d"}};
      REQUIRE(cluster.propose(
          SubmitJob{.job = {.id = JobId(id), .kind = JobKind::service, .stages = {stage}}}));
      expected.insert(id + ".main.0.1");
    }
    pass(1s);
    REQUIRE(running() == expected);
  }
  // All tasks still run their first attempt, and each agent can start another.
  void check_unharmed() {
    REQUIRE(running() == expected);
    submit("web");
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
  SimMaster& leader() {
    REQUIRE(cluster.leader() != nullptr);
    return *cluster.leader();
  }
  std::ptrdiff_t agents_at(const SimMaster& master) {
    return std::ranges::count(cluster.agents(), &master,
                              [this](const SimAgent& agent) { return home_of(cluster, agent); });
  }
  SimMaster& follower_with_agents() {
    const auto found = std::ranges::find_if(cluster.masters(), [this](const SimMaster& master) {
      return master.core == nullptr && agents_at(master) > 0;
    });
    REQUIRE(found != cluster.masters().end());
    return *found;
  }
  std::uint64_t connections() {
    std::uint64_t sum = 0;
    for (const SimAgent& agent : cluster.agents()) sum += network.connections(agent.process.id);
    return sum;
  }
  void await_all_in_term_after(std::uint64_t term) {
    const auto is_back = [&](const SimAgent& agent) {
      const SimMaster* home = home_of(cluster, agent);
      return home != nullptr && home->is_up && agent.driver->core().identity().term > term;
    };
    for (const Time end = world.now() + 5s; !std::ranges::all_of(cluster.agents(), is_back);) {
      REQUIRE(world.now() < end);
      pass(10ms);
    }
  }

  World world;
  Network network{world};
  TaskCluster cluster;
  std::set<std::string> expected;
};

TaskClusterOptions with_default_timeouts(std::size_t agents = 8) {
  const master::MasterOptions defaults{};
  return {.agents = agents,
          .ping_interval = defaults.ping_interval,
          .agent_timeout = defaults.agent_timeout};
}

}  // namespace

TEST_CASE("no fault of a home costs an agent, a task or a lease", "[sim][homes]") {
  const HomeFault fault = GENERATE(from_range(home_faults));
  const std::uint64_t seed = GENERATE(range(1u, 5u));
  CAPTURE(path_of(fault), seed);
  HomeCluster run(seed, seed % 2 == 0 ? with_default_timeouts() : TaskClusterOptions{.agents = 8});
  const Duration time = seed % 2 == 0 ? 20s : 7s;
  run.pass(between(run.world.random(), 1ms, 2s));  // The age of the leases varies.

  inject(fault, run.world, run.network, run.cluster, run.follower_with_agents(), time);
  run.pass(time);
  run.cluster.start_all();
  run.pass(2s);

  run.check_unharmed();
}

TEST_CASE("agents need no new connection when a master dies or is deposed", "[sim][homes]") {
  const std::uint64_t seed = GENERATE(range(1u, 4u));
  CAPTURE(seed);
  HomeCluster run(seed, with_default_timeouts());
  const std::uint64_t connections = run.connections();
  std::uint64_t old_term = run.leader().core->term();

  SECTION("the leader dies") { run.cluster.crash(run.leader()); }
  SECTION("a home takes over") {
    static_cast<void>(run.follower_with_agents().log->start_writer());
  }
  SECTION("a home dies") {
    run.cluster.crash(run.follower_with_agents());
    old_term = 0;
  }
  run.await_all_in_term_after(old_term);

  CHECK(run.connections() == connections);
  run.check_unharmed();
}

TEST_CASE("agents survive a home that hangs while the leader dies", "[sim][homes]") {
  const std::uint64_t seed = GENERATE(range(1u, 7u));
  CAPTURE(seed);
  HomeCluster run(seed, {.masters = 5, .agents = 8});

  run.follower_with_agents().host->pause(run.world.now() + 7s, false);
  run.cluster.crash(run.leader());
  run.pass(9s);

  run.check_unharmed();
}

TEST_CASE("agents that reach only followers work without a new leader", "[sim][homes]") {
  HomeCluster run(1);
  const std::uint64_t terms = run.cluster.terms();

  run.cluster.cut_agents_off(&run.leader());
  run.pass(7s);

  run.check_unharmed();
  CHECK(run.cluster.terms() == terms);
}

TEST_CASE("homes send their agents to a leader that takes no uplinks", "[sim][homes]") {
  HomeCluster run(1, {.agents = 8, .takes_uplinks = false});

  CHECK(run.agents_at(run.leader()) == 8);
}

TEST_CASE("the agents of a quiet cluster neither move nor connect", "[sim][homes]") {
  HomeCluster run(1, {.masters = GENERATE(1u, 2u, 3u), .agents = 4});
  const std::uint64_t connections = run.connections();
  const std::uint64_t registrations = run.leader().core->counters().agent_registrations;

  run.pass(40s);

  CHECK(run.connections() == connections);
  CHECK(run.leader().core->counters().agent_registrations == registrations);
}

}  // namespace cluster::sim
