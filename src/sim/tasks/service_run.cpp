// One simulated history of services: operators change them while agents, masters and disks fail.
#include <initializer_list>
#include <optional>

#include "sim/tasks/faults.hpp"
#include "sim/tasks/run.hpp"
#include "sim/tasks/services.hpp"
#include "sim/tasks/timed_sink.hpp"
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

ServiceRunPlan plan_of_services(std::uint64_t seed) {
  Random random(seed ^ 0x5e4f);
  const auto one_of = [&](std::initializer_list<std::uint64_t> choices) {
    return *(choices.begin() + random.below(choices.size()));
  };
  const auto mean = [&](std::initializer_list<std::uint64_t> choices) {
    return milliseconds(one_of(choices));
  };
  ServiceRunPlan plan;
  // This choice has its own randomness, so that the stored seeds keep their histories.
  if (Random(seed ^ hard_service_runs).chance(1, 3)) {
    plan.has_volumes = true;
    plan.faults.strike = seconds(3);
  }
  plan.masters = one_of({1, 3, 3});
  plan.fault_time = mean({4000, 8000, 15'000});
  plan.network.delay_max = microseconds(one_of({200, 500, 5000}));
  plan.network.loss_permille = one_of({0, 0, 20});
  plan.network.break_permille = one_of({0, 0, 2});
  TaskFaultPlan& faults = plan.faults;
  faults.master_crash = mean({0, 0, 1500, 4000});
  faults.agent_crash = mean({0, 0, 1000, 3000});
  faults.machine = mean({0, 0, 2000, 5000});
  faults.cut = mean({0, 0, 1500, 4000});
  faults.pause = mean({0, 0, 2000});
  faults.depose = mean({0, 0, 2000});
  faults.agent_stop = mean({0, 0, 3000});
  faults.disk_full = mean({0, 0, 2000});
  faults.disk_error = mean({0, 0, 3000});
  faults.problem = mean({0, 0, 2000});
  faults.gone = mean({0, 0, 0, 5000});
  faults.drain = mean({0, 2000, 4000});
  if (seed >= harder_seeds) add_harder_faults(faults, seed);
  return plan;
}

class ServiceRun {
 public:
  explicit ServiceRun(const LogRunOptions& options)
      : options_(options),
        plan_(plan_of_services(options.seed)),
        world_(options.seed),
        sink_(world_, options.log_sink),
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
    step_until(world_.now() + plan_.fault_time);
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
    return {.seed = options_.seed,
            .violation = std::move(violation),
            .steps = world_.steps(),
            .messages = network_.messages(),
            .acknowledged = cluster_.checker().ended(),
            .chosen = cluster_.checker().newest().value(),
            .crashes = faults_.crashes(),
            .terms = cluster_.leader() == nullptr ? 0 : cluster_.leader()->core->parts().term,
            .operations = users_.operations(),
            .milliseconds =
                static_cast<std::uint64_t>(world_.now().time_since_epoch() / milliseconds(1)),
            .fingerprint = fingerprint_,
            .coverage = coverage_};
  }

 private:
  bool is_of_volumes() const { return options_.workload == WorkloadKind::volumes; }

  ServiceWorkload& make_users() {
    if (is_of_volumes()) return volumes_.emplace(world_, network_, cluster_, coverage_);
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
    options.logger = loggers_of(options_, sink_);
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
      options.features = VolumeUsers::features();
      options.ask_agent = [this](const SimMaster& from, const auto& request, auto done) {
        volumes_->disks().ask(from, request, std::move(done));
      };
    }
    options.http = [this](const services::HttpRequest& question, auto done) {
      world_.after(milliseconds(world_.random().below(50)),
                   [this, question, done = std::move(done)] { done(services_->answer(question)); });
    };
    options.on_entry = [this](Position at, const std::vector<ClusterEvent>& events,
                              const ClusterState& state) { users_.on_entry(at, events, state); };
    return options;
  }

  void step_until(Time until) {
    while (!cluster_.checker().violation() && world_.step(until)) {
      cluster_.look();
      faults_.on_step();
      const auto now = static_cast<std::uint64_t>(world_.now().time_since_epoch().count());
      fingerprint_ = (fingerprint_ ^ now ^ (network_.messages() << 40)) * 0x9e3779b97f4a7c15u;
    }
  }

  // Returns what is still wrong after a long time without faults.
  std::string settle(const std::function<std::string()>& check) {
    const Time limit = world_.now() + end_max;
    while (!cluster_.checker().violation()) {
      const std::string problem = check();
      if (problem.empty()) return "";
      if (world_.now() >= limit) return problem + ", although the faults ended long ago";
      step_until(world_.now() + milliseconds(50));
    }
    return *cluster_.checker().violation();
  }

  const LogRunOptions options_;
  const ServiceRunPlan plan_;
  World world_;
  Network network_{world_};
  TimedSink sink_;
  Coverage coverage_;
  TaskCluster cluster_;
  std::optional<ServiceUsers> services_;
  std::optional<VolumeUsers> volumes_;
  ServiceWorkload& users_;  // One of the two.
  TaskFaults faults_;
  std::uint64_t fingerprint_ = 0;
};

}  // namespace

LogRunResult run_services(const LogRunOptions& options) { return ServiceRun(options).run(); }

}  // namespace cluster::sim
