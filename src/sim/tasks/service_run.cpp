// One simulated history of services: operators change them while agents, masters and disks fail.
#include <optional>

#include "sim/process_logs.hpp"
#include "sim/tasks/applications.hpp"
#include "sim/tasks/faults.hpp"
#include "sim/tasks/history.hpp"
#include "sim/tasks/run.hpp"
#include "sim/tasks/services.hpp"
#include "sim/volumes/users.hpp"

namespace cluster::sim {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

// After the faults, all deployments must have ended by then.
constexpr Duration end_max = seconds(90);
constexpr std::uint64_t hard_service_runs = 0x1000;

struct ServiceRunPlan {
  NetworkFaults network;
  TaskFaultPlan faults;
  Duration fault_time{};
  std::uint64_t masters = 3;
  bool has_volumes = false;
};

ServiceRunPlan plan_of_services(std::uint64_t seed, WorkloadKind workload) {
  Random random(seed ^ 0x5e4f);
  ServiceRunPlan plan;
  // This choice has its own randomness, so that the stored seeds keep their histories.
  if (Random(seed ^ hard_service_runs).chance(1, 3)) {
    plan.has_volumes = true;
    plan.faults.strike = seconds(3);
  }
  plan.masters = one_of(random, {1, 3, 3});
  plan.fault_time = milliseconds(one_of(random, {4000, 8000, 15'000}));
  plan.network.delay_max = microseconds(one_of(random, {200, 500, 5000}));
  plan.network.loss_permille = one_of(random, {0, 0, 20});
  plan.network.break_permille = one_of(random, {0, 0, 2});
  TaskFaultPlan& faults = plan.faults;
  faults.master_crash = milliseconds(one_of(random, {0, 0, 1500, 4000}));
  faults.agent_crash = milliseconds(one_of(random, {0, 0, 1000, 3000}));
  faults.machine = milliseconds(one_of(random, {0, 0, 2000, 5000}));
  faults.cut = milliseconds(one_of(random, {0, 0, 1500, 4000}));
  faults.pause = milliseconds(one_of(random, {0, 0, 2000}));
  faults.depose = milliseconds(one_of(random, {0, 0, 2000}));
  faults.agent_stop = milliseconds(one_of(random, {0, 0, 3000}));
  faults.disk_full = milliseconds(one_of(random, {0, 0, 2000}));
  faults.disk_error = milliseconds(one_of(random, {0, 0, 3000}));
  faults.problem = milliseconds(one_of(random, {0, 0, 2000}));
  faults.gone = milliseconds(one_of(random, {0, 0, 0, 5000}));
  faults.drain = milliseconds(one_of(random, {0, 2000, 4000}));
  if (workload == WorkloadKind::applications) faults.gone = {};  // It would take volumes along.
  if (seed < harder_seeds) return plan;
  add_harder_faults(faults, seed);
  Random of_mistakes(seed ^ 0x3157);
  if (of_mistakes.chance(1, 4)) faults.blackout = seconds(3);
  if (of_mistakes.chance(1, 4) && workload == WorkloadKind::volumes)
    faults.restore = plan.fault_time / 4;
  return plan;
}

class ServiceRun {
 public:
  explicit ServiceRun(const LogRunOptions& options)
      : options_(options),
        plan_(plan_of_services(options.seed, options.workload)),
        world_(options.seed),
        logs_(world_, options.log_sink, options.log_level),
        cluster_(world_, network_, cluster_options()),
        users_(make_users()),
        faults_(world_, network_, cluster_, nullptr, {}, coverage_, plan_.faults) {
    network_.faults = plan_.network;
  }
  ~ServiceRun() {
    cluster_.crash_all();
    world_.end();
  }

  LogRunResult run() {
    cluster_.start_all();
    faults_.begin();
    history_.run_for(plan_.fault_time);
    faults_.end();
    users_.stop();
    std::string violation = settle([this] { return users_.check(); });
    users_.remove();
    if (violation.empty()) {
      violation = settle([this] {
        const std::string problem = users_.check();
        return problem.empty() ? cluster_.unsettled() : problem;
      });
    }
    return history_.result(options_.seed, violation, users_.operations(), coverage_);
  }

 private:
  bool is_of_volumes() const { return options_.workload == WorkloadKind::volumes; }
  bool is_of_applications() const { return options_.workload == WorkloadKind::applications; }

  ServiceWorkload& make_users() {
    if (is_of_volumes()) return volumes_.emplace(world_, cluster_, coverage_);
    if (is_of_applications()) return applications_.emplace(world_, cluster_, coverage_);
    return services_.emplace(world_, cluster_, coverage_, plan_.has_volumes);
  }

  TaskClusterOptions cluster_options() {
    TaskClusterOptions options;
    options.masters = plan_.masters;
    options.agents = 3;
    options.zones = 2;
    options.resources = Resources::parse("cpus:4;mem:1000").value();
    options.features = {{"unreachable_max"}, {"volumes"}, {"volumes.shared"}};
    if (plan_.faults.snapshot != Duration{}) options.snapshots.after_entries = 20;
    options.logger = logs_.loggers();
    options.plan = [this](const TaskKey& key, const Bytes& spec, std::uint32_t) {
      return users_.plan(key, spec);
    };
    options.services = {.approval_interval = milliseconds(500),
                        .healthy_for = milliseconds(100),
                        .drain_max = seconds(3),
                        .balance_after = seconds(1),
                        .move_max = seconds(3),
                        .copy_short = milliseconds(200),
                        .copy_trouble_max = seconds(3),
                        .move_pause = milliseconds(300)};
    if (is_of_volumes()) {
      options.agents = 4;
      options.on_restore = [this] { volumes_->on_restore(); };
      options.features = VolumeUsers::features();
      options.ask_agent = [this](const SimMaster& from, const auto& request, auto done) {
        volumes_->disks().ask(from, request, std::move(done));
      };
    }
    if (is_of_applications()) options.features = ApplicationUsers::features();
    options.http = [this](const services::HttpRequest& question, auto done) {
      world_.after(milliseconds(world_.random().below(50)),
                   [this, question, done = std::move(done)] { done(services_->answer(question)); });
    };
    options.on_entry = [this](Position at, const std::vector<ClusterEvent>& events,
                              const ClusterState& state) { users_.on_entry(at, events, state); };
    return options;
  }

  // Returns what is still wrong after a long time without faults.
  std::string settle(const std::function<std::string()>& check) {
    const Time limit = world_.now() + end_max;
    while (!cluster_.checker().violation()) {
      const std::string problem = check();
      if (problem.empty()) return "";
      if (world_.now() >= limit) return problem + ", although the faults ended long ago";
      history_.run_for(milliseconds(50));
    }
    return "";  // The result names the violation.
  }

  const LogRunOptions options_;
  const ServiceRunPlan plan_;
  World world_;
  Network network_{world_};
  ProcessLogs logs_;
  Coverage coverage_;
  TaskCluster cluster_;
  std::optional<ServiceUsers> services_;
  std::optional<VolumeUsers> volumes_;
  std::optional<ApplicationUsers> applications_;
  ServiceWorkload& users_;  // One of the three.
  TaskFaults faults_;
  ClusterHistory history_{world_, network_, cluster_, faults_};
};

}  // namespace

LogRunResult run_services(const LogRunOptions& options) { return ServiceRun(options).run(); }

}  // namespace cluster::sim
