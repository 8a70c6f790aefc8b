// Trouble that takes minutes or a failover to show, and kills by drains and operators.
#include "master/history/trouble.hpp"

#include <string>
#include <string_view>

#include "sim/tasks/cluster.hpp"
#include "tests/catch.hpp"

namespace cluster::sim {
namespace {

using namespace std::chrono_literals;

// One agent with four CPUs, and one job.
struct TroubledCluster {
  explicit TroubledCluster(Duration agents_clock_error = {})
      : cluster(world, network,
                {.agents = 1,
                 .resources = *Resources::parse("cpus:4"),
                 .features = {{"checks"}, {"restart"}, {"priority"}},
                 .plan = [this](auto&&...) { return plan; },
                 .pace = 10}) {
    stage.command.argv = {"run"};
    stage.resources = *Resources::parse("cpus:1");
    stage.attempts_max = 1;
    stage.kill_grace = 1min;
    for (SimMaster& one : cluster.masters()) one.process.wall_offset = 1h - one.process.offset;
    for (SimAgent& one : cluster.agents())
      one.process.wall_offset = 1h - one.process.offset + agents_clock_error;
    cluster.start_all();
    pass(40s);
  }
  ~TroubledCluster() {
    cluster.crash_all();
    world.end();
  }

  void pass(Duration time) {
    const Time until = world.now() + time;
    while (world.step(until)) cluster.look();
  }
  SimMaster& leader() {
    REQUIRE(cluster.leader() != nullptr);
    return *cluster.leader();
  }
  void shift_clocks_of_masters(Duration by) {
    for (SimMaster& one : cluster.masters()) {
      one.process.wall_offset += by;
      if (one.is_up) one.host->set_wall_offset(one.process.wall_offset);
    }
  }
  void fail_over() {
    cluster.crash(leader());
    pass(1min);
  }
  void propose(const ClusterCommand& command) {
    REQUIRE(cluster.propose(command));
    pass(3s);
  }
  void submit(JobKind kind) {
    propose(SubmitJob{.job = {.id = JobId("j"), .kind = kind, .stages = {stage}}, .at = now()});
  }
  void drain(Duration deadline = {}) {
    propose(SetService{agent().id, AgentRecord::Service::draining, now(),
                       deadline == Duration()
                           ? WallTime()
                           : now() + std::chrono::ceil<WallTime::duration>(deadline)});
  }
  void reactivate() { propose(SetService{agent().id, AgentRecord::Service::active, now()}); }
  void report_oom_kills(std::uint32_t kills) {
    SimAgent& machine = cluster.agents().front();
    agentlib::LaunchObserver& observer = *machine.driver;
    machine.host->post([&observer, key = task(), kills] { observer.on_oom_kills(key, kills); });
    pass(1s);
  }

  WallTime now() { return leader().host->wall_now(); }
  const ClusterState& state() { return leader().registry->state(); }
  const AgentRecord& agent() { return state().agents().begin()->second; }
  const JobRecord& job() { return state().jobs().at(JobId("j")); }
  JobTask instance(std::size_t index = 0) { return job().tasks.front()[index]; }
  TaskKey task() { return {jobs_framework(), instance().task}; }
  std::string crash_loop() { return trouble::crash_loop_of(state().tables(), job()); }
  std::uint64_t count(std::string_view kind, std::string_view words = {}) {
    std::uint64_t sum = 0;
    for (const auto& [key, row] : state().events()) {
      if (row.first.kind == kind && row.first.message.find(words) != std::string::npos)
        sum += row.count;
    }
    return sum;
  }

  TaskPlan plan;
  StageSpec stage{.name = "main", .instances = 1};
  World world{1};
  Network network{world};
  TaskCluster cluster;
};

}  // namespace

TEST_CASE("a crash loop is one event, and the next leader records its end", "[sim][trouble]") {
  const Duration agents_clock_error = GENERATE(0min, -30min, 30min);
  CAPTURE(agents_clock_error.count());
  TroubledCluster run(agents_clock_error);
  run.plan = {.runs = 6s, .exit = {.code = 3}};
  run.stage.settings.restart.restarts_max = GENERATE(0U, 100U);
  run.submit(JobKind::service);
  run.pass(12s);
  CHECK(run.crash_loop().empty());

  run.pass(1min);
  CHECK(run.crash_loop() == "it is in a crash loop; the last error: exited with code 3");
  run.plan = {};
  run.fail_over();
  run.pass(5min);
  CHECK_FALSE(run.crash_loop().empty());

  run.pass(6min);
  CHECK(run.crash_loop().empty());
  CHECK(run.count("service_crash_loop") == 1);
  CHECK(run.count("service_stable") == 1);
}

TEST_CASE("a quick crash loop ends soon after its last crash", "[sim][trouble]") {
  TroubledCluster run;
  run.plan = {.runs = 6s, .exit = {.code = 3}};
  run.submit(JobKind::service);
  run.pass(3min);
  CHECK_FALSE(run.crash_loop().empty());
  CHECK(run.count("service_stable") == 0);

  run.plan = {};
  run.pass(90s);
  CHECK(run.crash_loop().empty());
}

TEST_CASE("one crash of each instance is no crash loop", "[sim][trouble]") {
  TroubledCluster run;
  run.plan = {.runs = 6s, .exit = {.code = 3}};
  run.stage.instances = 4;
  run.submit(JobKind::service);
  run.plan = {};
  run.pass(30s);

  CHECK(run.count("task_failed") == 4);
  CHECK(run.count("service_crash_loop") == 0);
}

TEST_CASE("a new leader does not repeat lost readiness or OOM kills", "[sim][trouble]") {
  const Duration agents_clock_error = GENERATE(0min, -30min, 30min);
  CAPTURE(agents_clock_error.count());
  TroubledCluster run(agents_clock_error);
  run.plan.healthy_for = 20s;
  HealthCheck& check = run.stage.settings.checks.emplace_back();
  check.purpose = CheckPurpose::readiness;
  check.command = {"check"};
  check.interval = check.grace = 2s;
  run.submit(JobKind::service);
  run.report_oom_kills(2);
  CHECK(run.count("task_unready") == 0);
  run.pass(40s);
  CHECK(run.count("task_unready", "it does not answer") == 1);

  run.fail_over();
  run.report_oom_kills(1);

  CHECK(run.count("task_unready") == 1);
  CHECK(run.count("task_ready") == 0);
  CHECK(run.count("task_oom_killed") == 3);
}

TEST_CASE("the end of a task is never dated before its launch", "[sim][trouble]") {
  TroubledCluster run;
  run.submit(JobKind::batch);
  const WallTime launched_at = run.state().tasks().at(run.task()).launched_at;

  // The leader cannot convert the times of an agent of version 1.0.
  TaskStatus status{.task = run.task().task, .state = TaskState::failed, .agent = run.agent().id};
  status.sequence = 9;
  status.at = launched_at - 30min;
  run.propose(EndTask{.key = run.task(), .status = status});

  REQUIRE(run.count("task_failed") == 1);
  for (const auto& [key, row] : run.state().events()) {
    if (row.first.kind == "task_failed") CHECK(row.last_at >= launched_at);
  }
}

TEST_CASE("the leader measures an agent's clock, and dates its reports", "[sim][clocks]") {
  const std::chrono::seconds error = GENERATE(0min, -10min, 1440min);
  TroubledCluster run(error);
  run.plan = {.runs = 6s, .exit = {.code = 3}};
  const WallTime begun = run.now();
  run.submit(JobKind::batch);

  run.pass(20s);

  const auto offset = [&] {
    return run.leader().core->process_of(run.agent().id).clock_offset_seconds;
  };
  CHECK(offset() == error.count());
  CHECK(run.job().ended_at > begun + 5s);
  CHECK(run.job().ended_at < begun + 15s);
  run.shift_clocks_of_masters(error);
  run.pass(20s);
  CHECK(offset() == 0);
}

TEST_CASE("limits hold although they began while the clock was ahead", "[sim][clocks]") {
  const bool drains = GENERATE(false, true);
  TroubledCluster run;
  if (!drains) run.stage.settings.stage_time_max = 3min;
  run.shift_clocks_of_masters(24h);
  run.submit(JobKind::batch);
  if (drains) run.drain(3min);

  run.shift_clocks_of_masters(-24h);
  if (GENERATE(false, true)) run.fail_over();

  run.pass(100s);
  CHECK(run.instance().state == JobTask::State::launched);
  run.pass(2min);
  CHECK(run.instance().state != JobTask::State::launched);
}

TEST_CASE("a long wait is one event, unless the batch makes progress", "[sim][trouble]") {
  const bool fits = GENERATE(false, true);
  TroubledCluster run;
  run.plan.runs = 1min;
  run.stage.instances = 20;
  run.stage.resources = *Resources::parse(fits ? "cpus:4" : "cpus:5");
  run.submit(JobKind::batch);
  run.pass(4min);
  CHECK(run.count("job_waiting") == 0);

  run.pass(3min);

  CHECK(run.count("job_waiting") == (fits ? 0 : 1));
  CHECK(run.count("job_waiting", "cpus") == run.count("job_waiting"));
}

TEST_CASE("a service preempts a best-effort task, also after a failover", "[sim][reclaim]") {
  TroubledCluster run;
  const JobSpec late{.id = JobId("late"), .kind = JobKind::service, .stages = {run.stage}};
  run.stage.resources = run.agent().total;
  run.stage.settings.task_class = TaskClass::best_effort;
  run.submit(JobKind::batch);
  REQUIRE(run.instance().state == JobTask::State::launched);
  const bool fails_over = GENERATE(false, true);
  CAPTURE(fails_over);
  if (fails_over) run.fail_over();

  run.propose(SubmitJob{.job = late, .at = run.now()});
  run.pass(1min);

  CHECK(run.state().launched_tasks(late.id) == 1);
  CHECK(run.instance().state == JobTask::State::waiting);
}

TEST_CASE("a new leader preempts no borrower before its agent reports", "[sim][reclaim]") {
  TroubledCluster run;
  const Resources all = run.agent().total;
  StageSpec whole = run.stage;
  whole.resources = all;
  run.propose(SubmitJob{.job = {.id = JobId("lender"), .kind = JobKind::service, .stages = {whole}},
                        .at = run.now()});
  run.propose(
      SubmitJob{.job = {.id = JobId("late"), .kind = JobKind::service, .stages = {run.stage}},
                .at = run.now()});
  SimAgent& machine = run.cluster.agents().front();
  machine.host->post([&] { machine.driver->set_load({.reserved = all, .idle = all}); });
  run.stage.settings.task_class = TaskClass::best_effort;
  run.submit(JobKind::batch);
  REQUIRE(run.instance().state == JobTask::State::launched);

  // A restarted agent has no estimate yet.
  run.cluster.crash(machine);
  run.fail_over();
  run.cluster.start(machine);
  run.pass(1min);

  REQUIRE(run.state().launched_tasks(JobId("lender")) == 1);
  REQUIRE(run.state().launched_tasks(JobId("late")) == 0);
  CHECK_FALSE(run.state().tasks().at(run.task()).kill_requested);
  CHECK(run.instance().state == JobTask::State::launched);
  CHECK(run.instance().attempt == 1);
}

TEST_CASE("a batch runs until the deadline of a drain, also after a failover", "[sim][trouble]") {
  TroubledCluster run;
  run.submit(JobKind::batch);
  run.drain(13min);
  run.fail_over();
  run.pass(11min);  // Instances of services have only 10 minutes.
  CHECK(run.instance().state == JobTask::State::launched);

  run.pass(90s);

  CHECK(run.agent().service == AgentRecord::Service::drained);
  CHECK(run.agent().drain_deadline == WallTime());
  CHECK(run.instance().losses == 1);
  CHECK(run.instance().failures == 0);
}

TEST_CASE("a cancelled drain has no deadline, and its kills cost no attempt", "[sim][trouble]") {
  TroubledCluster run;
  run.plan.stops_after = 20s;
  run.stage.settings.gang = GENERATE(false, true);
  run.stage.instances = 2;
  run.submit(JobKind::batch);
  run.drain(10s);
  run.reactivate();
  run.pass(40s);
  CHECK(run.instance().losses == 0);

  run.drain(1h);
  run.drain();
  run.reactivate();
  CHECK(run.agent().service == AgentRecord::Service::active);
  run.pass(40s);

  CHECK(run.instance().state == JobTask::State::launched);
  CHECK(run.instance().attempt == 2);
  CHECK(run.instance().failures == 0);
}

TEST_CASE("an operator's kill cancels one task of an array", "[sim][trouble]") {
  TroubledCluster run;
  run.plan.runs = 30s;
  run.stage.instances = 2;
  run.stage.settings.inputs = {"a", "b"};
  run.stage.attempts_max = 3;
  run.submit(JobKind::batch);
  run.drain(1h);

  run.propose(StopTask{.key = run.task(), .cause = {.reason = "operator"}});
  run.pass(40s);

  CHECK(run.job().state == JobState::failed);
  CHECK(run.instance(0).attempt == 1);
  CHECK(run.instance(1).state == JobTask::State::succeeded);
}

}  // namespace cluster::sim
