#include "sim/testing/task_machines.hpp"

#include <algorithm>
#include <utility>

#include "api/wire/spec_codec.hpp"
#include "base/check.hpp"
#include "base/task/task_needs.hpp"
#include "sim/testing/cluster_impl.hpp"

namespace cluster::testing {
namespace {

sim::PlanTask plan_for(std::function<SimulatedTask(const TaskSpec&)> run) {
  return [run = std::move(run)](const TaskKey&, const Bytes& bytes, std::uint32_t) {
    const auto spec = wire::decode_task_spec(bytes.view());
    const SimulatedTask task = run && spec ? run(*spec) : SimulatedTask{};
    return sim::TaskPlan{.prepares = task.starts_after,
                         .fails = task.problem,
                         .runs = task.runs_for,
                         .exit = task.exit,
                         .stops_after = task.ignores_terminate ? Duration::max() : Duration(1000)};
  };
}

// Masters and agents fail as often as the nodes.
sim::TaskFaultPlan plan_for(const Faults& faults) {
  return {.master_crash = faults.crash_every,
          .agent_crash = faults.crash_every,
          .machine = faults.crash_every * 4,
          .cut = faults.partition_every,
          .pause = faults.pause_every,
          .disk_full = faults.disk_failure_every,
          .disk_error = faults.disk_failure_every};
}

}  // namespace

TaskMachines::TaskMachines(sim::World& world, sim::Network& network, Trace& trace,
                           const Options& options, std::vector<sim::ProcessId> nodes,
                           const Faults& faults)
    : options_(options),
      trace_(trace),
      cluster_(world, network,
               {.masters = options.tasks.masters,
                .agents = options.tasks.agents,
                .resources = options.tasks.resources.empty()
                                 ? Resources::parse("cpus:4;mem:4096").value()
                                 : options.tasks.resources,
                .features =
                    [] {
                      std::vector<AgentFeature> features;
                      for (const std::string& need : all_needs()) features.push_back({need});
                      return features;
                    }(),
                .plan = plan_for(options.tasks.run),
                .first_process = nodes.size() + 1,
                .logger = [this](const std::string& name) { return make_logger(name); }}),
      faults_(world, network, cluster_, nullptr, std::move(nodes), coverage_, plan_for(faults)) {
  cluster_.start_all();
  faults_.begin();
}

// The trace is short, so the masters and agents write only what is odd, unless the user wants more.
Logger TaskMachines::make_logger(const std::string& name) {
  NodeSink& sink = sinks_.emplace_back(trace_, name, options_.log_sink);
  const bool is_wanted = options_.log_sink != nullptr;
  return Logger(sink, "", is_wanted ? options_.log_level : LogLevel::warning);
}

const std::optional<std::string>& TaskMachines::on_step() {
  cluster_.look();
  faults_.on_step();
  return cluster_.checker().violation();
}

// The public functions.

namespace {

template <class Machines>
auto& pick(Machines& machines, std::size_t i) {
  CLUSTER_CHECK(i < machines.size(), "there is such a master or agent", i);
  return machines[i];
}

}  // namespace

std::vector<Endpoint> Tasks::masters() const {
  return cluster_->impl_->tasks ? cluster_->impl_->tasks->cluster().endpoints()
                                : std::vector<Endpoint>();
}

std::vector<TaskId> Tasks::running() const {
  std::vector<TaskId> tasks;
  if (!cluster_->impl_->tasks) return tasks;
  for (const sim::SimAgent& agent : cluster_->impl_->tasks->cluster().agents()) {
    for (const auto& [key, run] : agent.machine->runs()) {
      if (run.is_running) tasks.push_back(key.task);
    }
  }
  return tasks;
}

std::string Tasks::unfinished() const {
  return cluster_->impl_->tasks ? cluster_->impl_->tasks->cluster().unsettled() : "";
}

void Tasks::crash_master(std::size_t i) {
  Cluster::Impl& impl = *cluster_->impl_;
  sim::TaskCluster& cluster = impl.tasks->cluster();
  sim::SimMaster& master = pick(cluster.masters(), i);
  impl.trace.add(master.name, "crashes");
  cluster.crash(master);
  impl.world.after(start_again_after, [&cluster, &master] { cluster.start(master); });
}

void Tasks::crash_agent(std::size_t i, bool with_tasks) {
  Cluster::Impl& impl = *cluster_->impl_;
  sim::TaskCluster& cluster = impl.tasks->cluster();
  sim::SimAgent& agent = pick(cluster.agents(), i);
  impl.trace.add(agent.name, with_tasks ? "fails with its tasks" : "crashes");
  with_tasks ? cluster.fail_machine(agent) : cluster.crash(agent);
  impl.world.after(start_again_after, [&cluster, &agent] { cluster.start(agent); });
}

}  // namespace cluster::testing
