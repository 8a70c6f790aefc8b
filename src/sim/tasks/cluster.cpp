#include "sim/tasks/cluster.hpp"

#include <algorithm>
#include <utility>

#include "api/model/format.hpp"
#include "base/check.hpp"
#include "master/invariants.hpp"
#include "master/operator/features/composition.hpp"
#include "replog/open.hpp"

namespace cluster::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

constexpr std::uint64_t first_clone_process = 1'000'000;
constexpr std::uint16_t port = 5050;

AgentId id_of(const SimAgent& agent) {
  const std::string number = agent.directories == 1 ? "" : "." + std::to_string(agent.directories);
  return AgentId(agent.name + number);
}

// Converts a lease to a clock that is ahead by `offset`.
VolumeLease shifted_lease(const VolumeLease& lease, Duration offset) {
  if (lease == VolumeLease()) return lease;
  return {.stop_at = lease.stop_at + offset, .kill_at = lease.kill_at + offset};
}

}  // namespace

TaskCluster::TaskCluster(World& world, Network& network, TaskClusterOptions options)
    : world_(world),
      network_(network),
      options_(std::move(options)),
      checker_(options_.logger ? options_.logger("checker") : Logger()) {
  for (std::size_t i = 1; i <= options_.masters; ++i) {
    SimMaster& master = masters_.emplace_back();
    master.name = "master-" + std::to_string(i);
    master.process = next_process(master.name);
    master.peer = {NodeId(i), {master.name, port}};
    master.process.disks = &master.disks;
    master.process.disk_fails = &master.disks.fails;
    master.is_old = options_.begins_old;
  }
  while (agents_.size() < options_.agents) add_agent();
}

TaskCluster::~TaskCluster() { crash_all(); }

ProcessOptions TaskCluster::next_process(const std::string& name) {
  return {.id = ProcessId(next_process_++),
          .logger = options_.logger ? options_.logger(name) : Logger(),
          .offset = seconds(world_.random().below(1000))};
}

SimAgent& TaskCluster::add_agent() {
  SimAgent& agent = agents_.emplace_back();
  agent.name = "agent-" + std::to_string(agents_.size());
  agent.process = next_process(agent.name);
  agent.process.disk_fails = &agent.disk.fails;
  agent.zone = std::to_string(agents_.size() % options_.zones);
  agent.fence_after = options_.fence_after * options_.pace;
  agent.disk.identity.agent = id_of(agent);
  agent.machine = std::make_unique<TaskMachine>(world_, checker_, options_.plan);
  return agent;
}

bool TaskCluster::can_reach(ProcessId from, const SimAgent& agent) const {
  const ProcessId to = agent.process.id;
  return agent.is_up && !network_.is_cut(from, to) && !network_.is_cut(to, from);
}

std::vector<Endpoint> TaskCluster::endpoints() const {
  std::vector<Endpoint> all;
  for (const SimMaster& master : masters_) all.push_back(master.peer.endpoint);
  return all;
}

Process& TaskCluster::boot(const ProcessOptions& options) {
  options.logger.info("boots");
  return *processes_.emplace_back(std::make_unique<Process>(world_, network_, options));
}

void TaskCluster::start_all() {
  for (SimMaster& master : masters_) start(master);
  for (SimAgent& agent : agents_) start(agent);
}

void TaskCluster::start(SimMaster& master) {
  if (std::exchange(master.is_up, true)) return;
  master.disks.release();
  Process& host = boot(master.process);
  master.host = &host;
  const auto listener = host.transport().listen(master.peer.endpoint);
  CLUSTER_CHECK(listener.has_value(), "a master's address is free", master.name);
  master.registry = std::make_unique<registry::RegistryDriver>(host);
  LogOptions of_log{.directory = "log",
                    .cluster = log_id_,
                    .self = master.peer.id,
                    .listen = master.peer.endpoint,
                    .request_timeout = LogOptions().request_timeout * options_.pace,
                    .election_timeout = LogOptions().election_timeout * options_.pace,
                    .heartbeat_interval = milliseconds(100) * options_.pace,
                    .seed = host.random_seed() | 1,
                    .state_machine = master.registry.get(),
                    .snapshots = options_.snapshots,
                    .content = LogContent::node,
                    .scrub_bytes_per_second = 0};
  for (const SimMaster& one : masters_) of_log.members.push_back(one.peer);
  std::vector<Peer> members = of_log.members;
  auto log = replog::open_on(host, *listener, std::move(of_log));
  CLUSTER_CHECK(log.has_value(), "a master's log can be opened", master.name,
                log ? "" : log.error().message());
  master.log.emplace(*std::move(log));
  master.driver = std::make_unique<master::MasterDriver>(
      host, *listener, *master.log, *master.registry,
      master::MasterOptions{.self = master.peer.id,
                            .cluster = log_id_,
                            .members = std::move(members),
                            .ping_interval = options_.ping_interval * options_.pace,
                            .agent_timeout = options_.agent_timeout * options_.pace,
                            .agent_gone_after = options_.agent_gone_after * options_.pace,
                            .agent_loss_burst_percent = 50,  // There are few agents.
                            .agent_loss_interval = options_.agent_timeout * options_.pace / 4,
                            .scheduler_timeout = options_.agent_timeout * options_.pace,
                            .offer_timeout = options_.offer_timeout * options_.pace,
                            .on_report = [&master](const TaskKey& key, const TaskStatus& status) {
                              if (master.controllers) master.controllers->on_report(key, status);
                            }});
  for (const runtime::Lane lane : {runtime::Lane::standby, runtime::Lane::uplink}) {
    if (!options_.takes_uplinks) host.transport().serve(*listener, lane, nullptr);
  }
  master.registry->subscribe([this, &master, last = Position()](
                                 Position at, const std::vector<ClusterEvent>& events) mutable {
    // A second call only moves tasks to the history, which the next entry's digest covers.
    if (std::exchange(last, at) == at) return;
    if (options_.checks_entries) checker_.on_entry(at, events, master.registry->state());
    if (options_.on_entry) options_.on_entry(at, events, master.registry->state());
  });
  master.controllers = std::make_unique<master::ControllerHost>(
      master::ControllerParts{host, *master.log, *master.registry, *master.driver},
      surroundings_of(master), operators::complete_composition().controllers());
  master.driver->on_leading([this, &master](bool is_leading) { lead(master, is_leading); });
  master.disk_health = std::make_unique<runtime::DiskHealth>(host, disk_options(), nullptr, [] {});
}

runtime::DiskHealthOptions TaskCluster::disk_options() const {
  if (!watches_disks_) return {};
  return {.places = {{.directory = "its directory"}},
          .tick = milliseconds(100) * options_.pace,
          .stalled_after = seconds(1) * options_.pace};
}

master::Surroundings TaskCluster::surroundings_of(SimMaster& master) const {
  master::Surroundings outside{.http = options_.http, .service_tuning = &options_.services};
  outside.ask_agent = [this, &master](const admin::Envelope& request,
                                      const master::Surroundings::Done<wire::AdminBody>& done) {
    const auto* change = request.body.get_if<wire::ChangeVolume>();
    if (change == nullptr || !options_.ask_agent) {
      return master.host->post([done] {
        done(Error{Errc::unsupported, "simulated agents do not serve this request"});
      });
    }
    options_.ask_agent(
        master,
        {.service = {},
         .agent = request.agent->id,
         .endpoint = request.agent->endpoint,
         .change = *change},
        [done](const Result<wire::VolumeProgress>& progress) {
          done(progress ? Result<wire::AdminBody>(wire::AdminBody(*progress)) : progress.error());
        });
  };
  if (options_.surround) options_.surround(master, outside);
  return outside;
}

// A new leader raises the format further, as the comparison of digests does in a node.
void TaskCluster::lead(SimMaster& master, bool is_leading) {
  master.core = nullptr;
  if (!is_leading) return;
  ++terms_;
  master.leads_since = master.host->now();
  master.driver->act([&master, format = wanted_format()](master::Timestamp, master::Core* core,
                                                         master::Effects& effects) {
    master.core = core;
    const bool is_older = core != nullptr && master.registry->state().format() < format;
    if (is_older) effects.propose(RaiseFormat{.format = format, .by = "the simulation"});
  });
}

std::uint32_t TaskCluster::wanted_format() const {
  const bool has_old = std::ranges::any_of(masters_, &SimMaster::is_old);
  if (has_old) return registry::format_oldest_served;
  return options_.format == 0 ? registry::format_newest() : options_.format;
}

void TaskCluster::raise_format() {
  const SimMaster* master = leader();
  const std::uint32_t format = wanted_format();
  if (master == nullptr || master->registry->state().format() >= format) return;
  propose(RaiseFormat{.format = format, .by = "the simulation"});
}

void TaskCluster::crash(SimMaster& master) {
  if (!std::exchange(master.is_up, false)) return;
  master.process.logger.info("dies");
  master.host->kill();
  master.core = nullptr;
  master.disk_health.reset();
  master.controllers.reset();
  master.driver.reset();
  master.log.reset();
  master.registry.reset();
}

agentlib::CoreOptions TaskCluster::options_of(const SimAgent& agent) const {
  agentlib::CoreOptions options;
  options.link = {.masters = endpoints(),
                  .retry_min = milliseconds(50) * options_.pace,
                  .retry_max = milliseconds(500) * options_.pace,
                  .register_timeout = seconds(2) * options_.pace,
                  .seed = agent.host->random_seed()};
  options.hostname = agent.name;
  options.endpoint = {agent.name, port};
  options.total = options_.resources;
  options.attributes = agent.attributes;
  options.attributes.emplace("zone", agent.zone);
  options.network = options_.network;
  options.isolation = "simulated";
  if (agent.machine->volume_report) options.volumes = agent.machine->volume_report();
  options.features = options_.features;
  options.holder = {.boot = std::to_string(agent.boots), .directory = agent.name};
  options.fence = {
      .after = agent.fence_after,
      .lease = shifted_lease(agent.machine->lease(), agent.host->now() - world_.now())};
  options.disks = disk_options();
  options.resend_interval = seconds(1) * options_.pace;
  options.stop_timeout = seconds(1) * options_.pace;
  options.disk_pause = milliseconds(300) * options_.pace;
  return options;
}

void TaskCluster::start(SimAgent& agent) {
  if (agent.is_deleted || std::exchange(agent.is_up, true)) return;
  agent.has_ended = false;
  Process& host = boot(agent.process);
  agent.host = &host;
  agent.machine->set_lease(
      agentlib::lease_at_start(agent.machine->lease(), world_.now(), agent.fence_after));
  agent.launcher = std::make_unique<SimLauncher>(world_, host, *agent.machine, checker_);
  agent.prober = std::make_unique<SimProber>(world_, host, *agent.machine);
  agent.driver = std::make_unique<agentlib::AgentDriver>(
      host, *agent.launcher, *agent.prober, std::make_shared<SimCheckpoint>(agent.disk),
      options_of(agent), SimCheckpoint::saved(agent.disk),
      agentlib::AgentDriver::Observers{
          .on_registration = [](bool) {},
          .on_failed = [&agent](const Error&) { agent.has_ended = true; },
          .on_stopped = [&agent] { agent.has_ended = true; },
          .on_report = [](const TaskStatus&) {},
          .on_lease =
              [this, &agent](const VolumeLease& lease) {
                agent.machine->set_lease(shifted_lease(lease, world_.now() - agent.host->now()));
              }});
}

void TaskCluster::crash(SimAgent& agent) {
  if (!std::exchange(agent.is_up, false)) return;
  agent.process.logger.info("dies");
  agent.host->kill();
  agent.driver.reset();
  agent.prober.reset();
  agent.launcher.reset();
}

void TaskCluster::crash_all() {
  for (SimAgent& clone : clones_) crash(clone);
  for (SimAgent& agent : agents_) crash(agent);
  for (SimMaster& master : masters_) crash(master);
}

void TaskCluster::fail_machine(SimAgent& agent) {
  crash(agent);
  agent.machine->fail();
  agent.boots += 1;
}

void TaskCluster::replace(SimAgent& agent) {
  crash(agent);
  for (const auto& [key, row] : agent.disk.tasks) agent.machine->remove(key);
  agent.disk = AgentDisk{};
  agent.directories += 1;
  agent.disk.identity.agent = id_of(agent);
  start(agent);
}

SimAgent& TaskCluster::clone(const SimAgent& original) {
  SimAgent& copy = clones_.emplace_back();
  copy.name = "clone-" + std::to_string(clones_.size());
  copy.zone = original.zone;
  copy.process.id = ProcessId(first_clone_process + clones_.size());
  if (options_.logger) copy.process.logger = options_.logger(copy.name);
  copy.machine = std::make_unique<TaskMachine>(world_, checker_, options_.plan);
  copy.disk = {.identity = original.disk.identity, .tasks = original.disk.tasks};
  // The real launcher ends the tasks of another boot like this.
  for (auto& [key, row] : copy.disk.tasks) {
    if (is_terminal(row.status.state)) continue;
    row.is_restarting = false;
    row.status.state = TaskState::lost;
    row.status.reason = agentlib::reason_machine_restarted;
    row.status.sequence += 1;
  }
  start(copy);
  return copy;
}

MastersBackup TaskCluster::back_up() const {
  MastersBackup backup{.disks = {}, .checker = checker_};
  for (const SimMaster& master : masters_) backup.disks.push_back(master.disks);
  return backup;
}

void TaskCluster::restore(const MastersBackup& backup) {
  checker_.logger().info("the masters are restored", "position", backup.checker.newest());
  log_id_ = ClusterUid(log_id_.value() + 1);
  for (std::size_t i = 0; i < masters_.size(); ++i) {
    crash(masters_[i]);
    masters_[i].disks.restore(backup.disks[i], log_id_);
  }
  checker_.on_restore(backup.checker);
  if (options_.on_restore) options_.on_restore();
  for (SimMaster& master : masters_) start(master);
}

void TaskCluster::cut_agents_off(const SimMaster* only) {
  for (const SimMaster& master : masters_) {
    if (only != nullptr && only != &master) continue;
    for (const SimAgent& agent : agents_) {
      network_.cut(agent.process.id, master.process.id);
      network_.cut(master.process.id, agent.process.id);
    }
  }
}

// A deposed leader may be wrong, but it can commit nothing.
void TaskCluster::check_fences() {
  const SimMaster* master = leader();
  if (master == nullptr) return;
  for (const SimAgent& agent : agents_) {
    if (agent.disk.identity.term > master->core->term()) continue;
    if (agent.is_up && agent.driver->core().identity().term > master->core->term()) continue;
    const AgentFence fence = master->core->fence_of(agent.disk.identity.agent, master->host->now());
    if (fence.state != AgentFence::State::stopped) continue;
    for (const auto& [key, run] : agent.machine->runs()) {
      if (run.is_running && run.plan.needs_lease)
        checker_.violated(name_of(key) + " runs although " + agent.name + " counts as fenced");
    }
  }
}

void TaskCluster::look() {
  if (options_.fence_after > Duration()) check_fences();
  for (SimMaster& master : masters_) {
    if (master.core == nullptr) continue;
    const master::Counters& counters = master.core->counters();
    const std::uint64_t changes = master.registry->applied().value() + counters.offers_made +
                                  counters.offers_rescinded + counters.offers_declined +
                                  counters.launches_accepted + counters.launches_refused;
    if (std::exchange(master.checked, changes) == changes) continue;
    std::string problem = master::broken_invariant(master.core->parts());
    if (problem.empty()) problem = master.controllers->broken_invariant();
    if (!problem.empty()) checker_.violated(master.name + ": " + problem);
  }
}

SimMaster* TaskCluster::leader() {
  SimMaster* found = nullptr;
  std::uint64_t term = 0;
  for (SimMaster& master : masters_) {
    if (master.core == nullptr || master.core->term() <= term) continue;
    term = master.core->term();
    found = &master;
  }
  return found;
}

bool TaskCluster::propose(ClusterCommand command) {
  SimMaster* master = leader();
  if (master == nullptr) return false;
  master->driver->act([command = std::move(command)](master::Timestamp, master::Core* core,
                                                     master::Effects& effects) {
    if (core != nullptr) effects.propose(command);
  });
  return true;
}

// Says what the state, the agent and the machine know of a task.
std::string TaskCluster::describe(const TaskRecord& task) const {
  std::string text = name_of(task.key) + " is " + std::string(to_string(task.status.state));
  if (is_terminal(task.status.state)) return text + ", which its framework has not acknowledged";
  if (task.kill_requested) text += " and to be killed";
  for (const SimAgent& agent : agents_) {
    if (agent.disk.identity.agent != task.agent) continue;
    const agentlib::TaskRow* row =
        agent.is_up ? agent.driver->core().tasks().find(task.key) : nullptr;
    const TaskMachine::Run* run = agent.machine->find(task.key);
    text += "; agent " + task.agent.value() + " has it as " +
            (row == nullptr ? "unknown" : std::string(to_string(row->status.state))) +
            ", and its process " +
            (run == nullptr    ? "does not exist"
             : run->is_running ? "runs"
                               : "has ended");
  }
  return text;
}

std::string TaskCluster::unsettled() {
  SimMaster* master = leader();
  if (master == nullptr) return "nobody leads";
  const ClusterState& state = master->registry->state();
  if (!state.tasks().empty()) return describe(state.tasks().begin()->second);
  for (const SimMaster& one : masters_) {
    if (!one.is_up) return one.name + " is down";
    if (one.registry->applied() < checker_.newest()) return one.name + " is behind";
  }
  for (const SimAgent& agent : agents_) {
    if (agent.is_deleted) continue;
    if (!agent.is_up || agent.has_ended) return agent.name + " is down";
    if (!agent.driver->core().is_registered()) {
      return agent.name + " is not registered: " + agent.driver->core().problem();
    }
    if (!agent.machine->runs().empty()) {
      return agent.name + " keeps " + name_of(agent.machine->runs().begin()->first);
    }
    if (!agent.disk.tasks.empty() || agent.driver->core().tasks().size() > 0) {
      return agent.name + " does not forget its tasks";
    }
  }
  return "";
}

}  // namespace cluster::sim
