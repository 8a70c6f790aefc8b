// Agents whose disks are slow, hang or fail, with the default timeouts of the watch.
#include <string>
#include <string_view>
#include <vector>

#include "base/task/task_needs.hpp"
#include "sim/tasks/cluster.hpp"
#include "tests/catch.hpp"

namespace cluster::sim {
namespace {

using namespace std::chrono_literals;

// Only the first agent runs at first, so that it gets all tasks.
struct WornCluster {
  WornCluster() {
    cluster.watch_disks();
    for (SimMaster& master : cluster.masters()) cluster.start(master);
    cluster.start(sick);
    pass(2min);
  }
  ~WornCluster() {
    cluster.crash_all();
    world.end();
  }
  static TaskClusterOptions options() {
    std::vector<AgentFeature> features;
    for (const std::string& need : all_needs()) features.push_back({need});
    return {.agents = 2,
            .resources = *Resources::parse("cpus:4"),
            .features = features,
            .plan = [](auto&&...) { return TaskPlan(); },
            .pace = 30};
  }

  void pass(Duration time) {
    const Time until = world.now() + time;
    while (world.step(until)) cluster.look();
    REQUIRE(cluster.checker().violation().value_or("") == "");
  }
  void submit(const std::string& id, std::vector<VolumeMount> volumes = {}) {
    StageSpec stage{
        .name = "main", .command = {.argv = {"run"}}, .resources = *Resources::parse("cpus:1")};
    stage.settings.volumes = std::move(volumes);
    REQUIRE(cluster.propose(SubmitJob{.job = {.id = JobId(id), .stages = {stage}}}));
    pass(2s);
  }
  const ClusterState& state() { return cluster.leader()->registry->state(); }
  TaskKey task_of(const std::string& job) {
    return {jobs_framework(), state().jobs().at(JobId(job)).tasks.front()[0].task};
  }
  TaskState state_of(const TaskKey& key) {
    return cluster.leader()->core->status_of(*state().find(key)).state;
  }
  std::uint64_t count(std::string_view kind) {
    std::uint64_t sum = 0;
    for (const auto& [key, row] : state().events()) sum += row.first.kind == kind ? row.count : 0;
    return sum;
  }

  World world{1};
  Network network{world};
  TaskCluster cluster{world, network, options()};
  SimAgent& sick = cluster.agents()[0];
  SimAgent& well = cluster.agents()[1];
};

}  // namespace

TEST_CASE_METHOD(WornCluster, "a staging task leaves a hung disk within a minute, and starts once",
                 "[sim][disks]") {
  submit("old");
  const TaskKey old = task_of("old");
  sick.host->stall_disk(world.now() + 5min);
  submit("new");
  const TaskKey staging = task_of("new");
  REQUIRE(state_of(staging) == TaskState::staging);
  int starts = 0;
  sick.machine->on_process = [&](const TaskKey&, bool is_running) { starts += is_running; };
  cluster.start(well);

  pass(55s);
  CHECK(well.machine->find(task_of("new")) != nullptr);
  CHECK(count("agent_disk_stalled") == 1);

  pass(5min);
  CHECK(count("agent_disk_stalled") == 1);
  CHECK(count("agent_disk_recovered") == 1);
  CHECK(starts == 0);
  CHECK(task_of("old") == old);
  CHECK(cluster.checker().is_running(old));
  sick.machine->on_process = nullptr;
}

TEST_CASE_METHOD(WornCluster, "a launch that a hung disk has held beyond a failover never begins",
                 "[sim][disks]") {
  const Duration hang = GENERATE(25s, 2min);
  sick.host->stall_disk(world.now() + hang);
  submit("job");
  int starts = 0;
  sick.machine->on_process = [&](const TaskKey& key, bool is_running) {
    starts += is_running && key.task.value().ends_with(".1");
  };

  cluster.crash(*cluster.leader());
  pass(10min);

  CHECK(starts == 0);
  CHECK(state_of(task_of("job")) == TaskState::running);
  sick.machine->on_process = nullptr;
}

TEST_CASE_METHOD(WornCluster, "a writer of a volume waits for a hung disk", "[sim][disks]") {
  sick.host->stall_disk(world.now() + 5min);
  submit("db", {{.kind = VolumeKind::persistent, .source = "data", .target = "/data"}});
  const TaskKey task = task_of("db");
  cluster.start(well);

  pass(4min);
  CHECK(state_of(task) == TaskState::staging);
  CHECK(well.machine->runs().empty());

  pass(2min);
  CHECK(task_of("db") == task);
  CHECK(state_of(task) == TaskState::running);
}

TEST_CASE_METHOD(WornCluster, "a kill does not wait for a hung disk", "[sim][disks]") {
  submit("job");
  const TaskKey task = task_of("job");
  REQUIRE(cluster.checker().is_running(task));
  sick.host->stall_disk(world.now() + 5min);

  cluster.propose(StopJob{.job = JobId("job"), .reason = "it is not needed"});
  pass(15s);
  CHECK_FALSE(cluster.checker().is_running(task));
  pass(45s);

  CHECK(state().jobs().at(JobId("job")).state == JobState::stopped);
}

TEST_CASE_METHOD(WornCluster, "neither a slow disk nor a paused agent is stalled", "[sim][disks]") {
  SECTION("each write takes up to ten seconds") { sick.host->set_disk_max(10s); }
  SECTION("a write takes 25 s") { sick.host->stall_disk(world.now() + 25s); }
  SECTION("the agent is paused during a write") {
    sick.host->stall_disk(world.now() + 8s);
    pass(7s);
    sick.host->pause(world.now() + 35s, false);
  }
  submit("job");
  const TaskKey task = task_of("job");

  pass(10min);

  CHECK(count("agent_disk_stalled") == 0);
  CHECK(task_of("job") == task);
  CHECK(state_of(task) == TaskState::running);
}

TEST_CASE_METHOD(WornCluster, "an agent reports a failed disk, with or without a launch",
                 "[sim][disks]") {
  sick.disk.fails = true;
  const bool has_launch = GENERATE(false, true);
  if (has_launch) submit("job");
  cluster.start(well);

  pass(40s);

  CHECK(count("agent_disk_failed") == 1);
  CHECK(well.machine->runs().size() == (has_launch ? 1 : 0));
}

}  // namespace cluster::sim
