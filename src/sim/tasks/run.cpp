#include "sim/tasks/run.hpp"

#include <algorithm>
#include <initializer_list>
#include <optional>

#include "api/model/format.hpp"
#include "base/task/task_needs.hpp"
#include "sim/process_logs.hpp"
#include "sim/tasks/faults.hpp"
#include "sim/tasks/frameworks.hpp"
#include "sim/tasks/history.hpp"
#include "sim/tasks/jobs.hpp"

namespace cluster::sim {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

// After the faults, every task must have ended by then.
constexpr Duration settle_max = seconds(40);
constexpr std::uint64_t hard_task_runs = 0x1028;
constexpr std::uint64_t shared_runs = 0x54a2e;

struct TaskRunPlan {
  TaskClusterOptions cluster;
  FrameworkPlan frameworks;
  NetworkFaults network;
  TaskFaultPlan faults;
  Duration fault_time{};
  bool is_sharing = false;  // See `TaskJobs`.
  std::optional<JobSpec> pipeline{};
  bool expects_survival = false;  // See `TaskChecker`.
};

// The behaviour of a task depends only on the seed, its id and the number of its run.
PlanTask tasks_of(std::uint64_t seed, bool has_failures) {
  return [seed, has_failures](const TaskKey& key, const Bytes&, std::uint32_t restarts) {
    Random random(seed ^ std::hash<std::string>{}(key.task.value()) ^ (restarts * 0x9e37u));
    TaskPlan plan;
    plan.runs = milliseconds(1 + random.below(random.chance(1, 3) ? 10 : 800));
    if (random.chance(1, 4)) plan.prepares = milliseconds(random.below(100));
    if (random.chance(1, 5)) plan.exit.code = 1;
    if (random.chance(1, 8)) plan.stops_after = Duration::max();
    if (random.chance(1, 8)) plan.healthy_for = milliseconds(random.below(500));
    const bool is_of_job = key.framework == jobs_framework();
    const bool is_service = is_of_job && key.task.value().starts_with(service_id);
    plan.has_outputs = is_of_job && !is_service && seed >= harder_seeds;
    if (is_service || (!is_of_job && random.chance(1, 6))) plan.runs = Duration::max();
    if (is_of_job && key.task.value().starts_with(pipeline_id)) {
      if (plan.exit.code != 0 && random.chance(1, 2)) plan.exit.code = 2;
      if (random.chance(2, 3)) plan.result = "yes\n";
    }
    if (has_failures && random.chance(1, 10)) {
      plan.fails = std::initializer_list<const char*>{"launch_failed", "supervisor", "agent"}
                       .begin()[random.below(3)];
    }
    return plan;
  };
}

// Each run has its own mix of faults, and many runs lack some kinds of faults.
TaskRunPlan plan_of_tasks(std::uint64_t seed) {
  Random random(seed ^ 0x7a5c);
  TaskRunPlan plan;
  plan.cluster.masters = one_of(random, {1, 3, 3, 3});
  plan.cluster.agents = one_of(random, {1, 2, 3});
  plan.cluster.resources = Resources::parse("cpus:4;mem:1000").value();
  TaskSettings used;
  used.restart.restarts_max = 1;
  used.checks.emplace_back();
  used.unreachable_max = Duration(1);
  used.priority = 1;
  for (std::string& need : needs_of(used)) plan.cluster.features.push_back({std::move(need)});
  plan.cluster.plan = tasks_of(seed, random.chance(1, 2));
  plan.cluster.format = one_of(random, {0, 0, 0, 1, 1}) == 0 ? 0 : registry::format_oldest_served;
  plan.cluster.offer_timeout = milliseconds(one_of(random, {0, 0, 400}));
  if (random.chance(1, 3)) plan.cluster.snapshots = {.after_entries = 20, .keep_bytes = 500};
  plan.frameworks.frameworks = one_of(random, {1, 2});
  plan.frameworks.tasks = one_of(random, {3, 6, 12});
  plan.frameworks.acknowledges_by_hand = random.chance(1, 2);
  plan.frameworks.has_teardown = random.chance(1, 4);
  if (random.chance(1, 5)) plan.frameworks.failover_timeout = milliseconds(500);
  plan.fault_time = milliseconds(one_of(random, {1500, 2500, 4000}));
  plan.network.delay_max = microseconds(one_of(random, {200, 500, 5000}));
  TaskFaultPlan& faults = plan.faults;
  // This choice has its own randomness, so that the stored seeds keep their histories.
  if (Random(seed ^ hard_task_runs).chance(1, 2)) {
    plan.frameworks.waits_for_agents = true;
    faults.strike = milliseconds(1000);
  }
  // Every fourth run has nothing but one to three crashes at any step of an undisturbed cluster.
  faults.crash_steps = one_of(random, {0, 500, 1500, 3000});
  if (random.chance(1, 4)) {
    faults.crash_steps = one_of(random, {1000, 2000, 3000});
    faults.crashes_max = one_of(random, {1, 2, 3});
    return plan;
  }
  plan.network.loss_permille = one_of(random, {0, 0, 20, 100});
  plan.network.double_permille = one_of(random, {0, 0, 100});
  plan.network.slow_permille = one_of(random, {0, 0, 5, 30});
  plan.network.break_permille = one_of(random, {0, 0, 2, 10});
  faults.master_crash = milliseconds(one_of(random, {0, 0, 700, 1500}));
  faults.agent_crash = milliseconds(one_of(random, {0, 0, 300, 1000}));
  faults.framework_crash = milliseconds(one_of(random, {0, 0, 500, 1500}));
  faults.takeover = milliseconds(one_of(random, {0, 0, 0, 700}));
  faults.machine = milliseconds(one_of(random, {0, 0, 0, 1000}));
  faults.cut = milliseconds(one_of(random, {0, 0, 400, 1000}));
  faults.pause = milliseconds(one_of(random, {0, 0, 500, 1500}));
  faults.depose = milliseconds(one_of(random, {0, 0, 0, 800}));
  faults.agent_stop = milliseconds(one_of(random, {0, 0, 0, 800}));
  faults.disk_full = milliseconds(one_of(random, {0, 0, 0, 800}));
  faults.disk_error = milliseconds(one_of(random, {0, 0, 0, 1000}));
  faults.problem = milliseconds(one_of(random, {0, 0, 0, 800}));
  faults.gone = milliseconds(one_of(random, {0, 0, 0, 1500}));
  faults.drain = milliseconds(one_of(random, {0, 0, 0, 1000}));
  return plan;
}

// Adds the faults that only later seeds have.
TaskRunPlan harder_plan_of_tasks(std::uint64_t seed) {
  TaskRunPlan plan = plan_of_tasks(seed);
  plan.is_sharing = plan.cluster.format == 0 && Random(seed ^ shared_runs).chance(1, 2);
  if (seed < harder_seeds) return plan;
  add_harder_faults(plan.faults, seed);
  Random random(seed ^ 0x0bad);
  Random of_batch(seed ^ 0xba7c);
  if (of_batch.chance(2, 3)) plan.pipeline = any_batch(of_batch, JobId(pipeline_id));
  if (random.chance(1, 2)) {
    plan.faults.outage = milliseconds(1000);
    plan.frameworks.waits_for_agents = true;
    plan.fault_time = seconds(8);  // It takes a while until an agent counts as unreachable.
  }
  if (random.chance(1, 3)) {
    plan.cluster.begins_old = true;
    plan.cluster.format = 0;
    plan.faults.upgrade = milliseconds(300);
  }
  if (plan.faults.snapshot != Duration{}) plan.cluster.snapshots.after_entries = 20;
  return plan;
}

void expect_survival(TaskRunPlan& plan) {
  plan.network = {};
  plan.pipeline.reset();
  plan.is_sharing = false;
  plan.expects_survival = true;
  plan.fault_time = seconds(12);
}

// Some of the later seeds also mislead the masters.
TaskRunPlan with_mistakes(TaskRunPlan plan, std::uint64_t seed) {
  const bool is_current = plan.cluster.format == 0 && !plan.cluster.begins_old;
  if (seed < harder_seeds || !is_current) return plan;
  TaskFaultPlan& faults = plan.faults;
  switch (Random(seed ^ 0x3157).below(6)) {
    case 0:  // Nothing happens that could justify the loss of a task.
      faults = {
          .master_crash = faults.master_crash * 5, .clock = faults.clock, .blackout = seconds(1)};
      expect_survival(plan);
      plan.cluster.takes_uplinks = seed % 3 != 0;  // Without homes, the leader must hand over.
      break;
    case 1:
      faults.blackout = seconds(1);
      plan.fault_time = seconds(8);
      break;
    case 2:
      faults.clone = seconds(2);
      plan.fault_time = seconds(8);
      break;
    case 3:  // Frameworks would notice that the masters have forgotten their tasks.
      plan.frameworks.frameworks = 0;
      faults.framework_crash = faults.takeover = {};
      faults.restore = seconds(1);
      plan.fault_time = seconds(6);
      break;
    case 4:  // The loss of a home is not the loss of its agents.
      faults = {.clock = faults.clock, .home = milliseconds(500)};
      expect_survival(plan);
      break;
    default: break;
  }
  return plan;
}

class TaskRun {
 public:
  explicit TaskRun(const LogRunOptions& options)
      : options_(options),
        plan_(with_mistakes(harder_plan_of_tasks(options.seed), options.seed)),
        world_(options.seed),
        logs_(world_, options.log_sink, options.log_level),
        cluster_(world_, network_, cluster_options()),
        frameworks_(world_, network_, cluster_, coverage_, plan_.frameworks, logs_.loggers()),
        jobs_(world_, cluster_, plan_.is_sharing, plan_.pipeline),
        faults_(world_, network_, cluster_, frameworks_.size() > 0 ? &frameworks_ : nullptr,
                frameworks_.processes(), coverage_, plan_.faults) {
    network_.faults = plan_.network;
    for (SimMaster& master : cluster_.masters()) {
      master.process.disk_max = milliseconds(one_of(world_.random(), {1, 2, 10}));
    }
  }
  ~TaskRun() {
    frameworks_.crash_all();
    cluster_.crash_all();
    world_.end();
  }

  LogRunResult run() {
    cluster_.start_all();
    frameworks_.start_all();
    cluster_.checker().expect_survival(plan_.expects_survival);
    faults_.begin();
    history_.run_for(plan_.fault_time);
    faults_.end();
    history_.run_for(milliseconds(200));
    cluster_.checker().expect_survival(false);
    frameworks_.stop();
    jobs_.stop();
    const Time limit = world_.now() + settle_max;
    failures_end_at_ = limit - settle_max / 2;
    while (!cluster_.checker().violation() && !is_settled() && world_.now() < limit) {
      history_.run_for(milliseconds(50));
    }
    const std::string problem = cluster_.checker().violation() ? "" : unsettled();
    coverage_.count("a task made room for a more important one", cluster_.checker().evicted());
    coverage_.count("a lost task was resumed", cluster_.checker().resumed());
    coverage_.count("a batch was retried", jobs_.retries());
    return history_.result(options_.seed, problem, frameworks_.operations() + jobs_.operations(),
                           coverage_);
  }

 private:
  TaskClusterOptions cluster_options() {
    TaskClusterOptions options = plan_.cluster;
    options.logger = logs_.loggers();
    // Planned failures are faults too. They end early enough for the longest backoff.
    options.plan = [this](const TaskKey& key, const Bytes& spec, std::uint32_t restarts) {
      TaskPlan plan = plan_.cluster.plan(key, spec, restarts);
      if (world_.now() < failures_end_at_) return plan;
      plan.exit.code = 0;
      plan.fails = {};
      return plan;
    };
    return options;
  }

  bool is_settled() {
    return frameworks_.is_settled() && jobs_.is_settled() && cluster_.unsettled().empty();
  }
  std::string unsettled() {
    std::string what = frameworks_.check();
    if (what.empty()) what = jobs_.check();
    if (what.empty()) what = cluster_.unsettled();
    return what.empty() ? what : what + ", although the faults ended long ago";
  }

  const LogRunOptions options_;
  const TaskRunPlan plan_;
  Time failures_end_at_ = Time::max();
  World world_;
  Network network_{world_};
  ProcessLogs logs_;
  Coverage coverage_;
  TaskCluster cluster_;
  TaskFrameworks frameworks_;
  TaskJobs jobs_;
  TaskFaults faults_;
  ClusterHistory history_{world_, network_, cluster_, faults_};
};

}  // namespace

LogRunResult run_tasks(const LogRunOptions& options) { return TaskRun(options).run(); }

}  // namespace cluster::sim
