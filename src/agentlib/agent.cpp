// Implements the public class `Agent`: connects checkpoint, launcher, driver and admin lane.
#include "cluster/agent.hpp"

#include <atomic>
#include <filesystem>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <utility>

#include "agentlib/admin_service.hpp"
#include "agentlib/advertised_address.hpp"
#include "agentlib/agent_parts.hpp"
#include "agentlib/agent_setup.hpp"
#include "agentlib/built_images/image_replicas.hpp"
#include "agentlib/csi/csi_launcher.hpp"
#include "agentlib/driver.hpp"
#include "agentlib/executor/executor_sockets.hpp"
#include "agentlib/extensions/gpu_launcher.hpp"
#include "agentlib/extensions/host_launcher.hpp"
#include "agentlib/extensions/output_forwarder.hpp"
#include "agentlib/health/task_prober.hpp"
#include "agentlib/identity/task_identities.hpp"
#include "agentlib/known_masters.hpp"
#include "agentlib/limits/machine.hpp"
#include "agentlib/lmdb_checkpoint.hpp"
#include "agentlib/monitor/disk_accounting.hpp"
#include "agentlib/monitor/task_monitor.hpp"
#include "agentlib/preparation/host_mounts.hpp"
#include "agentlib/process/directory_holder.hpp"
#include "agentlib/process/process_launcher.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/removed_masters.hpp"
#include "agentlib/volumes/operations/staging.hpp"
#include "agentlib/volumes/volume_inventory.hpp"
#include "api/admin/client.hpp"
#include "base/certificate_expiry.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster {

using namespace agentlib;

namespace {

// Other agents send parts of files within this time.
constexpr Duration agent_answer_max = std::chrono::seconds(20);

// Returns the name by which others reach this machine. The attribute says it if `hostname` is only
// a name for people.
std::string reachable_hostname(const AgentOptions& options) {
  const auto told = options.attributes.find("hostname");
  if (told != options.attributes.end() && !told->second.empty()) return told->second;
  return options.hostname.empty() ? system_hostname() : options.hostname;
}

// Adds the extensions of the host program to the launcher of processes, or replaces it.
std::unique_ptr<Launcher> make_launcher(runtime::Host& host, const AgentOptions& options,
                                        ProcessLauncherOptions of_processes,
                                        const std::shared_ptr<GpuPool>& gpus) {
  const bool hides_devices =
      options.launcher || (of_processes.cgroups && of_processes.cgroups->has("devices"));
  const std::shared_ptr<ExternalVolumes> external = of_processes.files.volumes.external;
  std::unique_ptr<Launcher> launcher;
  if (options.launcher) {
    launcher = std::make_unique<HostLauncher>(host, options);
  } else {
    launcher = std::make_unique<ProcessLauncher>(host, std::move(of_processes));
  }
  if (external) launcher = std::make_unique<CsiLauncher>(host, std::move(launcher), external);
  if (!gpus->gpus().all.empty()) {
    launcher = std::make_unique<GpuLauncher>(
        host, std::move(launcher), gpus,
        GpuOptions{.directory = options.directory, .hides_devices = hides_devices});
  }
  if (options.output_sink) {
    launcher = std::make_unique<OutputForwarder>(host, std::move(launcher), options.directory,
                                                 options.output_sink);
  }
  return launcher;
}

}  // namespace

struct Agent::Impl {
  using TaskObserver = std::function<void(const TaskStatus&)>;

  explicit Impl(runtime::Host& h) : host(h) {}
  ~Impl();

  Result<void> open(AgentOptions options, OpenedCheckpoint opened, std::string supervisor);
  Result<void> open_on_node(const AgentOptions& options, Saved saved);
  void close_on_node();
  void stop_listening();
  std::unique_ptr<TaskMonitor> make_monitor(const AgentOptions& options);
  AskAgent make_asker() const;
  std::unique_ptr<DiskAccounting> make_disk_accounting();
  void watch_plugins();
  Endpoint advertise(runtime::SessionId, const Endpoint& master);
  void follow_masters(const std::vector<Endpoint>& current);
  void watch_volumes();
  void tell_external_volumes(const Identity& identity);
  CoreOptions core_options(const AgentOptions& options) const;
  void request_stop(bool kill_tasks);
  void report(const TaskStatus& status);
  void show(const TaskObserver& observer, const TaskStatus& status);
  void report_failure(const Error& error);
  Metrics metrics() const;  // Node thread only.

  runtime::Host& host;
  runtime::HostHold hold = host.hold();
  AgentId id;
  std::string directory;
  AddressOptions address;
  std::mutex endpoint_mutex;  // The node thread changes `endpoint`, and any thread reads it.
  Endpoint endpoint;
  Resources resources;
  std::string isolation;
  std::vector<AgentFeature> features;
  AgentNetwork network;
  std::atomic<bool> is_registered{false};
  const std::shared_ptr<VolumeHolds> volume_holds = std::make_shared<VolumeHolds>();
  std::shared_ptr<ExternalVolumes> external_volumes;  // Null if there is no plug-in and no volume.
  std::shared_ptr<VolumeInventory> inventory;
  std::vector<VolumeHold> blocked_volumes;  // Their interrupted switch could not be completed.
  std::string supervisor_path;

  // These are used only on the node thread.
  std::shared_ptr<Checkpoint> checkpoint;
  std::optional<KnownMasters> known_masters;
  std::function<void(const std::vector<Endpoint>&)> on_masters;
  std::unique_ptr<admin::Client> agents;  // For the inputs of tasks, also from masters.
  std::unique_ptr<Launcher> launcher;
  std::unique_ptr<TaskCommands> commands;
  std::unique_ptr<TaskProber> prober;
  std::unique_ptr<AgentDriver> driver;
  std::unique_ptr<TaskMonitor> monitor;
  std::unique_ptr<DiskAccounting> disks;
  std::unique_ptr<ExecutorSockets> sockets;
  std::unique_ptr<AccessGate> gate;
  std::unique_ptr<TaskIdentities> identities;
  std::unique_ptr<VolumeCopies> copies;
  std::unique_ptr<ImageService> images;
  std::unique_ptr<AdminService> admin;
  runtime::ListenerId listener;
  std::vector<Promise<void>> stops;
  std::function<void(bool)> on_stop_requested;
  std::optional<bool> stop_request;  // A request that arrived before there was an observer.
  std::function<void(const Error&)> on_failed;
  // One for each of the host's own tasks that was launched with an observer.
  std::map<TaskId, TaskObserver> observers;
  TaskObserver on_task;                 // Observes the host's other tasks.
  std::map<TaskId, TaskStatus> untold;  // Their latest statuses while `on_task` is not set.
  // Tasks that should have ended with an earlier agent; their statuses are not reported.
  std::set<TaskId> orphans;
  std::optional<Error> failure;
  std::optional<runtime::Lifeline> lifeline{std::in_place};
};

Result<void> Agent::Impl::open(AgentOptions options, OpenedCheckpoint opened,
                               std::string supervisor) {
  id = opened.saved.identity.agent;
  directory = options.directory;
  options.masters = known_masters.emplace(directory, options.masters).all();
  checkpoint = std::move(opened.checkpoint);
  const auto gpus = options.find_gpus ? std::make_shared<GpuPool>(options.find_gpus())
                                      : std::make_shared<GpuPool>(
                                            find_nvidia_gpus(), [] { return find_nvidia_gpus(); });
  resources = resources_of(options, gpus->gpus());
  const std::vector<CgroupPlace> places = own_places();
  AgentIsolation limits = make_isolation(options, id, supervisor, places, gpus);
  isolation = limits.description;
  // Options that every master would refuse fail immediately.
  const std::size_t texts = options.hostname.size() + isolation.size() + options.listen.host.size();
  if (auto problem = rules::problem_of_agent(id.value(), resources, texts); !problem.empty()) {
    return Error{Errc::invalid_argument, std::move(problem)};
  }
  Logger logger = host.logger().with_part("agent");
  if (!limits.cgroups && !options.launcher) logger.warning("no isolation", "why", isolation);
  if (!limits.scope_error.empty()) {
    logger.warning("tasks have no systemd scope, so a shutdown will not stop them gracefully",
                   "why", limits.scope_error);
  }
  if (auto service = service_that_kills(places, limits.supervisor_groups); !service.empty()) {
    logger.warning("stopping or restarting the service will kill all tasks", "service", service,
                   "remedy", "set KillMode=process in its unit file");
  }
  AgentSupport support = find_support(options, id, supervisor, limits);
  features = std::move(support.features);
  network = support.network;
  for (const char* name : {wire::feature_relay, wire::feature_disk_reports, wire::feature_history,
                           wire::feature_anonymous})
    features.push_back({.name = name, .missing = ""});
  auto external = std::make_shared<ExternalVolumes>(directory, options.csi_plugins, logger);
  if (!external->is_unused()) {
    features = external->plugins().with_features(std::move(features));
    support.files.volumes.external = external_volumes = std::move(external);
  }
  supervisor_path = supervisor;
  mark_agent_directory(directory, id);
  blocked_volumes = recover_volume_operations(directory, *volume_holds, logger);
  inventory = std::make_shared<VolumeInventory>(directory + "/volumes", external_volumes);
  support.files.volumes.inventory = inventory;
  tell_external_volumes(opened.saved.identity);
  for (const AgentFeature& feature : features) {
    if (feature.missing.empty()) continue;
    logger.debug("not supported", "feature", feature.name, "why", feature.missing);
  }

  Result<void> result;
  runtime::run_on_node(host, [&] {
    commands = std::make_unique<TaskCommands>(host, options.directory, supervisor);
    prober = std::make_unique<TaskProber>(host, *commands);
    agents = std::make_unique<admin::Client>(host, options.masters);
    if (!options.masters.empty()) {
      support.files.stage_copies.ask_masters =
          [client = agents.get()](wire::AdminBody request,
                                  std::function<void(Result<wire::AdminBody>)> on_answer) {
            client->ask(std::move(request), agent_answer_max).then(std::move(on_answer));
          };
    }
    support.files.stage_copies.ask = make_asker();
    const auto certificates = host.transport().certificate_source();
    support.files.stage_copies.needs_agent_id = certificates && certificates->revokes_connections();
    support.files.volumes.holds = volume_holds;
    support.files.images.built = std::make_shared<ImageReplicas>(
        ImageReplicas{.self = id,
                      .store = std::make_shared<BlobStore>(directory + "/built-images"),
                      .ask_masters = support.files.stage_copies.ask_masters,
                      .ask_agent = make_asker(),
                      .logger = logger});
    images = std::make_unique<ImageService>(host, support.files.images.built);
    launcher = make_launcher(host, options,
                             {.directory = options.directory,
                              .agent = id,
                              .hostname = reachable_hostname(options),
                              .supervisor = std::move(supervisor),
                              .cgroups = std::move(limits.cgroups),
                              .supervisor_groups = std::move(limits.supervisor_groups),
                              .isolation = isolation,
                              .sandboxes_max = options.sandboxes_max,
                              .sandbox_age_max = options.sandbox_age_max,
                              .output_bytes_max = options.output_bytes_max,
                              .output_files = options.output_files,
                              .files = std::move(support.files),
                              .scope = std::move(limits.scope)},
                             gpus);
    result = open_on_node(options, std::move(opened.saved));
  });
  if (result)
    logger.info("started", "agent", id, "endpoint", initial_address(address), "isolation",
                isolation);
  return result;
}

Result<void> Agent::Impl::open_on_node(const AgentOptions& options, Saved saved) {
  auto listening = host.transport().listen(options.listen);
  if (!listening) return std::move(listening).error();
  listener = *listening;
  address = {.bound = host.transport().endpoint(listener),
             .is_default = options.listen == AgentOptions().listen,
             .advertise = options.advertise,
             .hostname = system_hostname()};
  endpoint = initial_address(address);

  for (const TaskRow& row : saved.tasks) {
    if (row.ends_with_agent) orphans.insert(row.key.task);
  }
  gate = std::make_unique<AccessGate>(
      host,
      AccessGate::Master{
          .ask = [this](const wire::AccessQuery& question) { return driver->ask(question); },
          .has_no_permissions = [this] { return driver->core().has_no_permissions(); },
          .problem = [this] { return driver->core().problem(); }},
      load_removed_masters(directory));
  driver = std::make_unique<AgentDriver>(
      host, *launcher, *prober, checkpoint, core_options(options), std::move(saved),
      AgentDriver::Observers{
          .on_registration =
              [this](bool is_now) {
                is_registered = is_now;
                gate->on_registration(is_now);
                if (!is_now && disks) disks->on(wire::DiskWatchList());
                tell_external_volumes(driver->core().identity());
              },
          .on_failed = [this](const Error& error) { report_failure(error); },
          .on_stopped =
              [this] {
                stop_listening();
                for (Promise<void>& stop : std::exchange(stops, {})) stop.complete({});
              },
          .on_report = [this](const TaskStatus& status) { report(status); },
          .on_executor =
              [this](const TaskKey& executor, bool is_running) {
                is_running ? sockets->open(executor) : sockets->close(executor);
              },
          .on_verdict =
              [this](const wire::AccessVerdict& verdict) {
                gate->on_verdict(verdict);
                follow_masters(verdict.masters);
                if (verdict.id != 0 ||
                    save_removed_masters(directory, verdict.removed_members) == 0)
                  return;
                host.logger().with_part("agent").warning("cannot store which masters were removed");
              },
          .remove_volume =
              [this](const std::string& volume, AgentDriver::Observers::VolumeDone done) {
                monitor->serve(wire::RemoveVolume{volume}, [done = std::move(done)](auto answer) {
                  const bool is_gone = answer || answer.error().code == Errc::not_found;
                  done(is_gone ? std::string() : answer.error().context);
                });
              },
          .attach_relay =
              [this](const AttachRelay& attach) {
                admin->connections().attach(attach.master, relay::Ticket(attach.ticket));
              },
          .advertise = [this](runtime::SessionId session,
                              const Endpoint& master) { return advertise(session, master); },
          .on_process_ended =
              [this](const TaskRow& row, const TaskTotals& totals) {
                if (admin)
                  admin->history().recorder().on_process_ended({row.key, row.spec}, totals);
              },
          .on_disk_list = [this](const auto& list) { disks->on(list); },
          .on_disk_verdict = [this](const auto& verdict) { disks->on(verdict); },
          .on_token = [this](const wire::TaskToken& token) { identities->on_token(token); },
      });
  identities = std::make_unique<TaskIdentities>(host, directory, driver->core(), *known_masters);
  sockets = std::make_unique<ExecutorSockets>(host, directory, *driver);
  driver->report_again();
  watch_plugins();
  watch_volumes();
  monitor = make_monitor(options);
  disks = make_disk_accounting();
  copies = std::make_unique<VolumeCopies>(host, *commands, *monitor,
                                          VolumeCopyOptions{.directory = directory,
                                                            .holds = volume_holds,
                                                            .ask = make_asker(),
                                                            .supervisor = supervisor_path});
  admin = std::make_unique<AdminService>(
      host, *gate, *launcher, *commands, *monitor, *copies, *images, options.host_paths,
      options.directory,
      [this](const TaskKey& key) {
        const TaskRow* row = driver->core().tasks().find(key);
        return row != nullptr && !is_terminal(row->status.state);
      },
      [this](const TaskKey& key) { return driver->core().tasks().executor_of(key); },
      [this](bool kill_tasks) { request_stop(kill_tasks); },
      [this] {
        Metrics all = host.metrics();
        Metrics own = metrics();
        all.insert(all.end(), own.begin(), own.end());
        return all;
      });
  admin->connections().serve(listener, id);
  return {};
}

std::unique_ptr<TaskMonitor> Agent::Impl::make_monitor(const AgentOptions& options) {
  return std::make_unique<TaskMonitor>(
      host,
      MonitorOptions{.directory = options.directory,
                     .total = resources,
                     .holds = volume_holds,
                     .external = external_volumes,
                     .inventory = inventory,
                     .offers_unused = options.offer_unused,
                     .estimate_unused = options.estimate_unused},
      TaskMonitor::Hooks{
          .open_tasks =
              [this] {
                std::vector<OpenTask> tasks;
                for (const TaskRow* row : driver->core().tasks().open_rows()) {
                  tasks.push_back({.key = row->key, .spec = row->spec});
                }
                return tasks;
              },
          .evict = [this](const TaskKey& key, const std::string& why,
                          bool is_urgent) { driver->evict(key, why, is_urgent); },
          .set_total = [this](const Resources& total) { driver->set_total(total); },
          .check_quota = [this](const std::string& volume) { return disks->check_quota(volume); }});
}

std::unique_ptr<DiskAccounting> Agent::Impl::make_disk_accounting() {
  return std::make_unique<DiskAccounting>(
      host, directory,
      DiskAccounting::Hooks{
          .open_tasks = [this] { return monitor->open_tasks(); },
          .report = [this](const wire::DiskReport& uses) { driver->report_disk(uses); },
          .stop = [this](const TaskKey& key,
                         const std::string& why) { driver->stop_over_quota(key, why); }});
}

Endpoint Agent::Impl::advertise(runtime::SessionId session, const Endpoint& master) {
  runtime::Transport& transport = host.transport();
  Endpoint next = next_address(address, endpoint,
                               {transport.local_host(session), master.host, transport.own_names()});
  if (next != endpoint) host.logger().with_part("agent").info("advertising", "endpoint", next);
  const std::lock_guard lock(endpoint_mutex);
  endpoint = next;
  return next;
}

void Agent::Impl::follow_masters(const std::vector<Endpoint>& current) {
  if (!known_masters->update(current)) return;
  host.post_disk([known = *known_masters, logger = host.logger().with_part("agent")] {
    if (known.save() != 0) logger.warning("cannot store the addresses of the masters");
  });
  const std::vector<Endpoint> all = known_masters->all();
  driver->set_masters(all);
  agents->set_masters(all);
  if (on_masters) on_masters(all);
}

void Agent::Impl::watch_plugins() {
  if (!external_volumes) return;
  const auto tell = lifeline->guard(
      [this] { driver->set_features(external_volumes->plugins().with_features(features)); });
  external_volumes->plugins().watch([&to = host, tell] { to.post(tell); });
}

void Agent::Impl::watch_volumes() {
  const auto tell =
      lifeline->guard([this](const std::string& report) { driver->set_volumes(report); });
  driver->set_volumes(inventory->watch([&to = host, tell](const std::string& report) {
    to.post([pass = tell, report]() mutable { pass(report); });
  }));
}

// The volumes of an agent that serves no cluster are its own.
void Agent::Impl::tell_external_volumes(const Identity& identity) {
  if (!external_volumes) return;
  external_volumes->set_standing(
      identity.cluster ? std::to_string(identity.cluster.value()) : id.value(), is_registered);
}

// Tasks that are prepared use it on their own threads.
AskAgent Agent::Impl::make_asker() const {
  auto ask_own =
      lifeline->guard([this](const wire::AdminBody& request, AdminService::OnAnswer on_answer) {
        admin->ask(request, std::move(on_answer));
      });
  return [&to = host, client = agents.get(), ask_own](
             const std::optional<admin::AgentTarget>& agent, wire::AdminBody request,
             std::function<void(Result<wire::AdminBody>)> on_answer) {
    if (agent) {
      return client->ask_agent(*agent, std::move(request), agent_answer_max)
          .then(std::move(on_answer));
    }
    to.post([ask = ask_own, request = std::move(request),
             on_answer = std::move(on_answer)]() mutable { ask(request, std::move(on_answer)); });
  };
}

CoreOptions Agent::Impl::core_options(const AgentOptions& options) const {
  std::vector<Reservation> reserved;
  for (const auto& [role, part] : options.reserved) {
    if (!part.empty()) reserved.push_back({{Holder{.role = role, .is_static = true}}, part});
  }
  return {.link = {.masters = options.masters,
                   .retry_min = options.retry_min,
                   .retry_max = options.retry_max,
                   .register_timeout = options.register_timeout,
                   .seed = options.seed != 0 ? options.seed : host.random_seed()},
          .hostname = options.hostname.empty() ? system_hostname() : options.hostname,
          .endpoint = endpoint,
          .total = resources,
          .attributes = options.attributes,
          .reserved = std::move(reserved),
          .isolation = isolation,
          .features = features,
          .directory = directory,
          .stop_timeout = options.stop_timeout,
          .holder = holder_of_directory(directory),
          .version = options.version,
          .network = network};
}

Agent::Impl::~Impl() {
  runtime::run_on_node(host, [this] { close_on_node(); });
  if (!checkpoint) return;
  // The disk thread may still be writing for this agent. The directory must be free on return.
  std::promise<void> done;
  host.post_disk([&done] { done.set_value(); });
  done.get_future().wait();
}

void Agent::Impl::close_on_node() {
  lifeline.reset();
  stop_listening();
  admin.reset();
  images.reset();
  copies.reset();
  disks.reset();
  monitor.reset();
  sockets.reset();
  identities.reset();
  driver.reset();
  gate.reset();
  prober.reset();
  commands.reset();
  launcher.reset();
  agents.reset();
  stops.clear();
}

void Agent::Impl::stop_listening() {
  if (!listener) return;
  if (admin) admin->connections().stop();
  host.transport().stop_listening(std::exchange(listener, runtime::ListenerId()));
}

void Agent::Impl::request_stop(bool kill_tasks) {
  if (!on_stop_requested) {
    stop_request = kill_tasks;
    return;
  }
  host.delivery()->execute([observer = on_stop_requested, kill_tasks] { observer(kill_tasks); });
}

void Agent::Impl::report_failure(const Error& error) {
  for (Promise<void>& stop : std::exchange(stops, {})) stop.complete(error);
  failure = error;
  if (!on_failed) return;
  host.delivery()->execute([observer = on_failed, error] { observer(error); });
}

void Agent::Impl::report(const TaskStatus& status) {
  if (orphans.contains(status.task)) {
    if (!is_terminal(status.state)) return;
    return host.post(lifeline->guard([this, task = status.task, sequence = status.sequence] {
      orphans.erase(task);
      driver->on_reported(task, sequence);
    }));
  }
  const auto own = observers.find(status.task);
  if (own != observers.end()) {
    show(own->second, status);
    if (is_terminal(status.state)) observers.erase(own);
    return;
  }
  if (on_task) return show(on_task, status);
  untold[status.task] = status;
}

// Marks the status as reported only after the observer has returned.
void Agent::Impl::show(const TaskObserver& observer, const TaskStatus& status) {
  host.delivery()->execute(
      [&to = host, observer, status,
       heard = lifeline->guard([this, task = status.task, sequence = status.sequence] {
         driver->on_reported(task, sequence);
       })]() mutable {
        observer(status);
        to.post(std::move(heard));
      });
}

Result<Agent> Agent::start(Runtime& runtime, AgentOptions options) {
  if (runtime.host().is_forked()) return runtime::forked_error();
  if (auto checked = check_options(options); !checked) return std::move(checked).error();
  auto supervisor =
      options.launcher ? Result<std::string>("") : find_supervisor(options.supervisor);
  if (!supervisor) return std::move(supervisor).error();
  std::error_code error;
  options.directory = std::filesystem::absolute(options.directory, error).lexically_normal();
  while (options.directory.size() > 1 && options.directory.back() == '/') {
    options.directory.pop_back();
  }
  auto opened = open_lmdb_checkpoint(options.directory,
                                     options.initial_id ? options.initial_id : make_agent_id());
  if (!opened) return std::move(opened).error();
  auto impl = std::make_unique<Impl>(runtime.host());
  auto result = impl->open(std::move(options), std::move(*opened), std::move(*supervisor));
  if (!result) return std::move(result).error();
  return Agent(std::move(impl));
}

Agent::Agent(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Agent::Agent(Agent&&) noexcept = default;
Agent& Agent::operator=(Agent&&) noexcept = default;
Agent::~Agent() {
  // In a fork, the parent still uses the agent.
  if (impl_ && impl_->host.is_forked()) static_cast<void>(impl_.release());
}

AgentId Agent::id() const { return impl_->id; }
Endpoint Agent::endpoint() const {
  const std::lock_guard lock(impl_->endpoint_mutex);
  return impl_->endpoint;
}
Resources Agent::resources() const { return impl_->resources; }
std::string Agent::isolation() const { return impl_->isolation; }
bool Agent::is_registered() const { return impl_->is_registered; }

std::string Agent::problem() const {
  std::string problem;
  runtime::run_on_node(impl_->host, [&] {
    problem = impl_->failure ? impl_->failure->message() : impl_->driver->core().problem();
  });
  return problem;
}

void Agent::on_stop_requested(std::function<void(bool)> observer) {
  runtime::run_on_node(impl_->host, [&] {
    impl_->on_stop_requested = std::move(observer);
    if (auto request = std::exchange(impl_->stop_request, {})) impl_->request_stop(*request);
  });
}

void Agent::on_failed(std::function<void(const Error&)> observer) {
  runtime::run_on_node(impl_->host, [&] {
    impl_->on_failed = std::move(observer);
    if (impl_->failure) impl_->report_failure(*impl_->failure);
  });
}

Op<void> Agent::stop(bool kill_tasks) {
  if (impl_->host.is_forked()) return Op<void>::ready(runtime::forked_error());
  Promise<void> promise(impl_->host.delivery());
  Op<void> op = promise.op();
  impl_->host.post(impl_->lifeline->guard(
      [impl = impl_.get(), kill_tasks, promise = std::move(promise)]() mutable {
        impl->stops.push_back(std::move(promise));
        impl->driver->stop(kill_tasks);
      }));
  return op;
}

Op<void> Agent::launch(TaskSpec task, LaunchOptions options) {
  if (impl_->host.is_forked()) return Op<void>::ready(runtime::forked_error());
  Promise<void> promise(impl_->host.delivery());
  Op<void> op = promise.op();
  impl_->host.post(impl_->lifeline->guard([impl = impl_.get(), task = std::move(task),
                                           options = std::move(options),
                                           promise = std::move(promise)]() mutable {
    const TaskId id = task.id;
    auto launched = impl->driver->launch(task, options.ends_with_agent);
    // The first status is reported only after it is durable, so the observer is in place by then.
    if (launched && options.observer) impl->observers[id] = std::move(options.observer);
    promise.complete(std::move(launched));
  }));
  return op;
}

void Agent::kill(const TaskId& task, std::optional<Duration> grace) {
  impl_->host.post(impl_->lifeline->guard(
      [impl = impl_.get(), task, grace] { impl->driver->kill(task, grace); }));
}

void Agent::on_task(std::function<void(const TaskStatus&)> observer) {
  runtime::run_on_node(impl_->host, [&] {
    impl_->on_task = std::move(observer);
    if (!impl_->on_task) return;
    for (const auto& [task, status] : std::exchange(impl_->untold, {})) {
      impl_->show(impl_->on_task, status);
    }
  });
}

std::string Agent::sandbox_of(const TaskId& task) const {
  return sandbox_directory(impl_->directory, hosts_key(task));
}

Metrics Agent::Impl::metrics() const {
  Metrics all = driver->metrics();
  add_certificate_metrics(host.transport().certificate_expiry(host.wall_now()), all);
  for (const Metrics& more : {admin->metrics(), monitor->metrics()}) {
    all.insert(all.end(), more.begin(), more.end());
  }
  return all;
}

Op<std::vector<TaskUsage>> Agent::usage() const {
  if (impl_->host.is_forked()) return Op<std::vector<TaskUsage>>::ready(runtime::forked_error());
  Promise<std::vector<TaskUsage>> promise(impl_->host.delivery());
  auto op = promise.op();
  impl_->host.post(
      impl_->lifeline->guard([impl = impl_.get(), promise = std::move(promise)]() mutable {
        // A function object must be copyable.
        auto shared = std::make_shared<Promise<std::vector<TaskUsage>>>(std::move(promise));
        impl->monitor->measure(
            [shared](const std::vector<TaskUsage>& usage) { shared->complete(usage); });
      }));
  return op;
}

Metrics Agent::metrics() const {
  // On one of the runtime's threads nobody may wait for a new measurement.
  if (!impl_->host.on_node_thread()) static_cast<void>(usage().get());
  Metrics all;
  runtime::run_on_node(impl_->host, [&] { all = impl_->metrics(); });
  return all;
}

RuntimeHost& AgentParts::host(const Agent& agent) { return agent.impl_->host; }
const std::string& AgentParts::directory(const Agent& agent) { return agent.impl_->directory; }
std::vector<Endpoint> AgentParts::masters(const Agent& agent) {
  return agent.impl_->known_masters->all();
}
void AgentParts::on_masters(Agent& agent,
                            std::function<void(const std::vector<Endpoint>&)> observer) {
  agent.impl_->on_masters = std::move(observer);
}
ExecutorPort& AgentParts::executors(Agent& agent) { return *agent.impl_->driver; }
TaskCommands& AgentParts::commands(Agent& agent) { return *agent.impl_->commands; }
const AgentCore& AgentParts::core(const Agent& agent) { return agent.impl_->driver->core(); }
void AgentParts::check(Agent& agent, const Caller& caller, Right right, const TaskKey& task,
                       std::function<void(std::string refusal)> on_verdict) {
  agent.impl_->gate->check(caller, right, task, std::move(on_verdict));
}
void AgentParts::ask(Agent& agent, const wire::AdminBody& body,
                     std::function<void(wire::AdminBody)> on_answer) {
  agent.impl_->admin->ask(body, std::move(on_answer));
}

}  // namespace cluster
