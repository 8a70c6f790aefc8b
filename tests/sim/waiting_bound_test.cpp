// An array keeps a simulated cluster full, and nothing has a class. Other work must start within a
// bounded time, whatever happens.
#include <string>

#include "api/wire/admin_messages.hpp"
#include "sim/combined/scene.hpp"
#include "tests/catch.hpp"

namespace cluster::sim {
namespace {

using namespace std::chrono_literals;

constexpr Duration swept_task_max = 12s;
// One task has to end before room is held, and those in the way have to end then.
constexpr Duration waiting_bound = 2 * swept_task_max;

struct SweptCluster {
  explicit SweptCluster(std::uint64_t seed) : world(seed) {
    cluster.start_all();
    pass(20s);
    REQUIRE(cluster.leader() != nullptr);
    JobSpec sweep = job_of_user("sweep", JobKind::batch, 300, "1");
    sweep.stages.front().settings.array = "1-300";
    scene.request(wire::SubmitJobRequest{sweep});
    REQUIRE(runs_within(2s, "sweep", 18));
    pass(1ms * scene.below(12'000));
  }
  ~SweptCluster() {
    cluster.crash_all();
    world.end();
  }

  TaskClusterOptions options() {
    TaskClusterOptions chosen;
    chosen.pace = 4;
    chosen.services.healthy_for = 1s;
    chosen.resources = Resources::parse("cpus:6;mem:1000").value();
    for (const std::string& need : all_needs()) chosen.features.push_back({need});
    chosen.plan = [this](const TaskKey& key, const Bytes&, std::uint32_t) {
      if (key.task.value().starts_with("sweep"))
        return TaskPlan{.runs = swept_task_max - 1ms * scene.below(6'000)};
      return crashes-- > 0 ? TaskPlan{.runs = 100ms, .exit = {.code = 1}} : TaskPlan();
    };
    return chosen;
  }
  void pass(Duration time) {
    const Time until = world.now() + time;
    while (world.step(until)) continue;
    cluster.look();
  }
  const ClusterState& state() { return cluster.leader()->registry->state(); }
  bool runs_within(Duration bound, const std::string& job, std::uint64_t tasks) {
    for (const Time until = world.now() + bound; world.now() <= until; pass(100ms)) {
      if (cluster.leader() != nullptr && state().launched_tasks(JobId(job)) == tasks) return true;
    }
    UNSCOPED_INFO(scene.why_waiting(job));
    return false;
  }
  void deploy(const std::string& argument, std::uint32_t instances) {
    wire::DeployRequest request{.job = job_of_user("web", JobKind::service, instances, "5")};
    request.job.stages.front().command.argv.push_back(argument);
    request.settings.deployment.healthy_min = 0;
    request.settings.deployment.extra_max = 0;
    scene.request(request);
  }
  TaskKey task_of_web() {
    return {jobs_framework(), state().find(JobId("web.1"))->tasks[0][0].task};
  }
  void fail_over() {
    cluster.crash(*cluster.leader());
    while (cluster.leader() == nullptr) pass(100ms);
  }

  int crashes = 0;
  World world;
  Network network{world};
  TaskCluster cluster{world, network, options()};
  Coverage coverage;
  Scene scene{world, cluster, coverage};
};

}  // namespace

TEST_CASE("the wait of services and of a role without a share is bounded", "[sim][starvation]") {
  const std::uint64_t seed = GENERATE(1U, 2U, 3U, 4U);
  CAPTURE(seed);
  SweptCluster run(seed);

  run.deploy("first", 1);
  REQUIRE(run.runs_within(waiting_bound, "web.1", 1));
  run.pass(3s);

  run.cluster.fail_machine(*run.scene.machine_of(run.state().find(run.task_of_web())->agent));
  REQUIRE(run.runs_within(1min, "web.1", 0));
  if (seed % 2 == 0) run.fail_over();
  REQUIRE(run.runs_within(waiting_bound, "web.1", 1));

  JobSpec large = job_of_user("large", JobKind::batch, 1, "6");
  large.stages.front().settings.role = "other";
  run.scene.request(wire::SubmitJobRequest{large});
  CHECK(run.runs_within(waiting_bound, "large", 1));
  CHECK(run.cluster.checker().violation().value_or("") == "");
}

TEST_CASE("an array never gets the room of instances that crash or are updated",
          "[sim][starvation]") {
  const std::uint64_t seed = GENERATE(1U, 2U);
  CAPTURE(seed);
  SweptCluster run(seed);
  run.deploy("first", 3);
  REQUIRE(run.runs_within(waiting_bound, "web.1", 3));
  run.pass(3s);
  const auto keeps_room_for = [&](Duration time) {
    for (const Time until = run.world.now() + time; run.world.now() < until; run.pass(100ms)) {
      if (run.cluster.leader() != nullptr && run.state().launched_tasks(JobId("sweep")) > 3)
        return false;
    }
    return true;
  };

  run.crashes = 6;
  run.cluster.propose(KillTask{run.task_of_web()});
  CHECK(keeps_room_for(8s));
  run.fail_over();
  CHECK(keeps_room_for(25s));
  CHECK(run.runs_within(0s, "web.1", 3));

  run.deploy("second", 3);
  CHECK(keeps_room_for(10s));
  CHECK(run.runs_within(0s, "web.2", 3));
  CHECK(run.cluster.checker().violation().value_or("") == "");
}

}  // namespace cluster::sim
