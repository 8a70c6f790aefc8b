// Ended jobs and their files under crashes, partitions, wrong clocks and restores.
#include <map>
#include <set>
#include <string>

#include "api/model/job_task_ids.hpp"
#include "api/model/project.hpp"
#include "sim/tasks/cluster.hpp"
#include "tests/catch.hpp"

namespace cluster::sim {
namespace {

using namespace std::chrono_literals;

struct AgingCluster {
  static constexpr Duration lifetime = 30min;
  static constexpr Duration drift_max = 1min;

  explicit AgingCluster(std::uint64_t seed) : world(seed) {
    for (SimAgent& agent : cluster.agents()) agent.machine->held_files.emplace();
    cluster.start_all();
    pass(4min);
  }
  ~AgingCluster() {
    cluster.crash_all();
    world.end();
  }
  static TaskClusterOptions options() {
    return {.agents = 2,
            .resources = *Resources::parse("cpus:8"),
            .plan =
                [](const TaskKey& key, auto&&...) {
                  return TaskPlan{.runs = 1s,
                                  .exit = {.code = key.task.value().starts_with("bad") ? 1 : 0}};
                },
            .pace = 60,
            .surround = [](SimMaster&,
                           master::Surroundings& outside) { outside.job_age_max = lifetime; }};
  }
  static JobSpec batch(const std::string& id) {
    const StageSpec stage{
        .name = "main", .command = {.argv = {"run"}}, .resources = *Resources::parse("cpus:1")};
    return {.id = JobId(id), .stages = {stage}};
  }
  void submit(const std::string& id) {
    submitted[JobId(id)] = world.now();
    cluster.propose(SubmitJob{.job = batch(id)});
  }
  void pass(Duration time) {
    const Time until = world.now() + time;
    while (world.step(until)) {
      cluster.look();
      if (world.now() >= checked_at + 10s) check_files();
    }
  }
  // Files go after their job's record, so this also finds a record that goes early.
  void check_files() {
    checked_at = world.now();
    std::set<TaskId> present;
    for (const SimAgent& agent : cluster.agents()) {
      const wire::JobFilesQuery& held = *agent.machine->held_files;
      present.insert(held.outputs.begin(), held.outputs.end());
      present.insert(held.logs.begin(), held.logs.end());
    }
    for (const TaskId& task : files) {
      if (present.contains(task)) continue;
      CAPTURE(task.value());
      CHECK((world.now() - submitted.at(job_of_task_id(task.value())) > lifetime - drift_max));
      ++removed;
    }
    files = std::move(present);
  }
  void disturb() {
    Random& random = world.random();
    SimMaster* leader = cluster.leader();
    if (leader == nullptr) return;
    leader->host->set_wall_offset(static_cast<int>(random.below(3)) * 1000h);
    switch (random.below(4)) {
      case 0: return cluster.crash(*leader);
      case 1: return cluster.crash(cluster.agents()[random.below(2)]);
      case 2: return cluster.cut_agents_off();
      default: return;
    }
  }
  const ClusterState& state() {
    REQUIRE(cluster.leader() != nullptr);
    return cluster.leader()->registry->state();
  }

  World world;
  Network network{world};
  TaskCluster cluster{world, network, options()};
  std::map<JobId, Time> submitted;
  std::set<TaskId> files;
  std::size_t removed = 0;
  Time checked_at{};
};

TEST_CASE("jobs and their files last one lifetime under faults", "[sim][lifetime]") {
  const std::uint64_t seed = GENERATE(1U, 2U, 3U, 4U);
  CAPTURE(seed);
  AgingCluster run(seed);
  const MastersBackup backup = run.cluster.back_up();
  for (int round = 0; round < 8; ++round) {
    run.submit("good" + std::to_string(round));
    run.submit("bad" + std::to_string(round));
    run.pass(1min);
    run.disturb();
    run.pass(2min);
    run.network.heal();
    run.cluster.start_all();
    if (round == 5 && seed % 2 == 0) run.cluster.restore(backup);
    run.pass(3min);
  }
  run.pass(AgingCluster::lifetime + 5min);
  CHECK(run.removed >= 8);
  CHECK(run.files.empty());
  CHECK(run.state().jobs().empty());
  CHECK(run.cluster.checker().violation().value_or("") == "");
}

TEST_CASE("a job does not expire while an application names it", "[sim][lifetime]") {
  AgingCluster run(1);
  for (const char* id : {"migrate", "other"}) run.submit(id);
  run.cluster.propose(documents::projects.write(
      "default", {.name = "default", .notes = {{"job/migrate", "batch 0123 migrate"}}}, 0));
  run.pass(AgingCluster::lifetime + 5min);
  CHECK(run.state().jobs().size() == 1);
  CHECK(run.state().find(JobId("other")) == nullptr);
}

}  // namespace
}  // namespace cluster::sim
