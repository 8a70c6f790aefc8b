#include "agentlib/agent_instance.hpp"

#include <algorithm>
#include <filesystem>
#include <future>
#include <utility>

#include "agentlib/extensions/gpu_launcher.hpp"
#include "agentlib/extensions/gpu_setup.hpp"
#include "agentlib/extensions/host_launcher.hpp"
#include "agentlib/extensions/output_forwarder.hpp"
#include "agentlib/limits/machine.hpp"
#include "agentlib/modules/missing_modules.hpp"
#include "agentlib/preparation/host_mounts.hpp"
#include "agentlib/process/directory_holder.hpp"
#include "agentlib/process/lease_file.hpp"
#include "agentlib/process/process_launcher.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/removed_masters.hpp"
#include "agentlib/storage/staging.hpp"
#include "agentlib/storage/unmanaged_volumes.hpp"
#include "api/model/job_file_move.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/certificate_expiry.hpp"
#include "base/files/owned_file.hpp"
#include "base/task/spec_rules.hpp"
#include "cluster/tls.hpp"
#include "runtime/net/tls/signing.hpp"

namespace cluster::agentlib {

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

// The certificate of a joined agent, whose id derives from its key, follows the agent's address.
// All other agents must follow their certificate.
std::vector<std::string> prescribed_hosts(runtime::Transport& transport, const AgentId& id) {
  std::vector<std::string> names = transport.own_names();
  const auto source = transport.certificate_source();
  if (!source || std::ranges::count(names, "cluster:agent:" + id.value()) == 0) return names;
  const auto own = source->certificates();
  if (own &&
      id.value() == "agent-" + net::fingerprint_of((*own)->chain).substr(0, net::key_id_size))
    names.clear();
  return names;
}

// Adds the extensions of the host program to the launcher of processes, or replaces it.
std::unique_ptr<Launcher> make_launcher(runtime::Host& host, const AgentOptions& options,
                                        ProcessLauncherOptions of_processes,
                                        const std::shared_ptr<GpuPool>& gpus) {
  const bool hides_devices =
      options.launcher || (of_processes.cgroups && of_processes.cgroups->has("devices"));
  const std::shared_ptr<ExternalStorage> external = of_processes.files.volumes.external;
  of_processes.files.gpu_edits = make_gpu_edits_finder(gpus, options.cdi_directories);
  of_processes.files.network.hostname = of_processes.hostname;
  std::unique_ptr<Launcher> launcher;
  if (options.launcher) {
    launcher = std::make_unique<HostLauncher>(host, options);
  } else {
    launcher = std::make_unique<ProcessLauncher>(host, std::move(of_processes));
  }
  if (external) launcher = external->wrap(host, std::move(launcher));
  if (!gpus->gpus().all.empty()) {
    launcher =
        std::make_unique<GpuLauncher>(host, std::move(launcher), gpus,
                                      GpuOptions{.directory = options.directory,
                                                 .hides_devices = hides_devices,
                                                 .has_host_launcher = options.launcher != nullptr});
  }
  if (options.output_sink) {
    launcher = std::make_unique<OutputForwarder>(host, std::move(launcher), options.directory,
                                                 options.output_sink);
  }
  return launcher;
}

}  // namespace

Result<void> AgentInstance::open(AgentOptions options, OpenedCheckpoint opened,
                                 std::string supervisor) {
  id = opened.saved.identity.agent;
  directory = options.directory;
  options.masters = known_masters.emplace(directory, options.masters).all();
  checkpoint = std::move(opened.checkpoint);
  const auto gpus = make_gpu_pool(options, host.logger().with_part("agent"));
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
  AgentSupport support = find_support(options, id, supervisor, limits, modules);
  warn_of_unmanaged_data(directory, modules, logger);
  features = std::move(support.features);
  network = support.network;
  // Only for 1.1.0: its masters and clients look for these features. Delete the loop.
  for (const char* name : {wire::feature_relay, wire::feature_disk_reports, wire::feature_history,
                           wire::feature_anonymous})
    features.push_back({.name = name, .missing = ""});
  if (!options.launcher) features.push_back({.name = feature_job_files, .missing = ""});
  auto external = modules.volumes ? modules.volumes->open_external(options, logger)
                                  : open_unmanaged_volumes(directory);
  if (!external->is_unused()) {
    features = external->with_features(std::move(features));
    support.files.volumes.external = external_volumes = std::move(external);
  }
  supervisor_path = supervisor;
  mark_agent_directory(directory, id);
  blocked_volumes = recover_volume_operations(directory, *volume_holds, logger);
  inventory = std::make_shared<VolumeInventory>(directory + "/volumes", external_volumes, modules);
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
    if (modules.images) {
      support.files.images.built =
          modules.images->open_replicas(id, directory, support.files.stage_copies, logger);
      images = modules.images->open_requests(host, support.files.images.built);
    }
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
                              .log_limits = {options.log_bytes_max, options.log_age_max, true},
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

Result<void> AgentInstance::open_on_node(const AgentOptions& options, Saved saved) {
  auto fence = open_fence(options, saved.tasks, host.now());
  if (!fence) return std::move(fence).error();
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
          .is_standalone = [this] { return driver->core().is_standalone(); },
          .problem = [this] { return driver->core().problem(); }},
      load_removed_masters(directory), directory);
  driver = std::make_unique<AgentDriver>(
      host, *launcher, *prober, checkpoint, core_options(options, *std::move(fence)),
      std::move(saved),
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
                if (verdict.id != 0) return;
                host.post_disk([place = directory, removed = verdict.removed_members,
                                logger = host.logger().with_part("agent")] {
                  if (save_removed_masters(place, removed) != 0)
                    logger.warning("cannot store which masters were removed");
                });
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
                admin->connections().attach(attach.master, relay::Ticket(attach.ticket),
                                            attach.home);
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
          .on_lease = [this](const VolumeLease& lease) { store_lease(lease); },
          .on_home = [this](const Endpoint& master) { set_home(master); },
      });
  identities = std::make_unique<TaskIdentities>(host, directory, driver->core(), *known_masters);
  sockets = std::make_unique<ExecutorSockets>(host, directory, *driver);
  driver->report_again();
  watch_plugins();
  watch_volumes();
  monitor = make_monitor(options);
  disks = make_disk_accounting();
  const VolumeCopyOptions of_copies{.directory = directory,
                                    .holds = volume_holds,
                                    .ask = make_asker(),
                                    .supervisor = supervisor_path,
                                    .report = [volumes = inventory] { volumes->refresh(); }};
  copies = modules.volumes ? modules.volumes->open_requests(host, *monitor, of_copies)
                           : refuse_volume_requests(id);
  admin = std::make_unique<AdminService>(
      host, *gate, *launcher, *commands, *monitor, *copies, images.get(),
      modules.network != nullptr, options.host_paths, options.directory,
      [this](const TaskKey& key) {
        const TaskRow* row = driver->core().tasks().find(key);
        return row != nullptr && !is_terminal(row->status.state);
      },
      [this](const TaskKey& key) {
        const TaskRow* row = driver->core().tasks().find(key);
        if (row == nullptr) return true;
        const auto spec = wire::decode_task_spec(row->spec.view());
        return !spec || spec->settings.confined;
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
  // Nothing would update or restore the firewall rules that isolate such an inherited task.
  for (const OpenTask& task : modules.network ? std::vector<OpenTask>() : monitor->open_tasks()) {
    if (needs_network_module(task.spec))
      driver->evict(task.key, missing_module_error(FeatureId::network).context, false);
  }
  return {};
}

std::unique_ptr<TaskMonitor> AgentInstance::make_monitor(const AgentOptions& options) {
  return std::make_unique<TaskMonitor>(
      host,
      MonitorOptions{.directory = options.directory,
                     .total = resources,
                     .holds = volume_holds,
                     .external = external_volumes,
                     .inventory = inventory,
                     .offers_unused = options.offer_unused,
                     .estimate_unused = options.estimate_unused,
                     .reclaims = options.reclaim,
                     .reclaim_after = options.reclaim_after},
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
          .disks = [this]() -> DiskAccounting& { return *disks; },
          .set_load = [this](const wire::LoadReport& report) { driver->set_load(report); }});
}

std::unique_ptr<DiskAccounting> AgentInstance::make_disk_accounting() {
  return std::make_unique<DiskAccounting>(
      host, directory, modules,
      DiskAccounting::Hooks{
          .open_tasks = [this] { return monitor->open_tasks(); },
          .report = [this](const wire::DiskReport& uses) { driver->report_disk(uses); },
          .stop = [this](const TaskKey& key,
                         const std::string& why) { driver->stop_over_quota(key, why); }});
}

Endpoint AgentInstance::advertise(runtime::SessionId session, const Endpoint& master) {
  runtime::Transport& transport = host.transport();
  Endpoint next =
      next_address(address, endpoint,
                   {transport.local_host(session), master.host, prescribed_hosts(transport, id)});
  if (next != endpoint) host.logger().with_part("agent").info("advertising", "endpoint", next);
  const std::lock_guard lock(endpoint_mutex);
  endpoint = next;
  return next;
}

void AgentInstance::follow_masters(const std::vector<Endpoint>& current) {
  if (!known_masters->update(current)) return;
  host.post_disk([known = *known_masters, logger = host.logger().with_part("agent")] {
    if (known.save() != 0) logger.warning("cannot store the addresses of the masters");
  });
  const std::vector<Endpoint> all = known_masters->all();
  driver->set_masters(all);
  agents->set_masters(all);
  if (on_masters) on_masters(all);
}

void AgentInstance::set_home(const Endpoint& master) {
  home = master;
  agents->set_home(master);
  if (on_home) on_home(master);
}

void AgentInstance::watch_plugins() {
  if (!external_volumes) return;
  const auto tell =
      lifeline->guard([this] { driver->set_features(external_volumes->with_features(features)); });
  external_volumes->watch_plugins([&to = host, tell] { to.post(tell); });
}

void AgentInstance::watch_volumes() {
  const auto tell =
      lifeline->guard([this](const std::string& report) { driver->set_volumes(report); });
  driver->set_volumes(inventory->watch([&to = host, tell](const std::string& report) {
    to.post([pass = tell, report]() mutable { pass(report); });
  }));
}

// The volumes of an agent that serves no cluster are its own.
void AgentInstance::tell_external_volumes(const Identity& identity) {
  if (!external_volumes) return;
  external_volumes->set_standing(
      identity.cluster ? std::to_string(identity.cluster.value()) : id.value(), is_registered);
}

// Tasks that are prepared use it on their own threads.
AskAgent AgentInstance::make_asker() const {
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

void AgentInstance::store_lease(const VolumeLease& lease) {
  host.post_disk([lease, place = directory, logger = host.logger().with_part("agent")] {
    if (const int code = write_lease(place, lease)) {
      logger.error("tasks with volumes will be fenced", "why",
                   system_error("store the lease in " + place, code).context);
    }
  });
}

CoreOptions AgentInstance::core_options(const AgentOptions& options, FenceOptions fence) const {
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
          .network = network,
          .fence = std::move(fence),
          .disks = {.places = {{.directory = directory},
                               {.directory = directory + "/volumes", .may_be_read_only = true}}}};
}

AgentInstance::~AgentInstance() {
  runtime::run_on_node(host, [this] { close_on_node(); });
  if (!checkpoint) return;
  // The disk thread may still be writing for this agent. The directory must be free on return.
  std::promise<void> done;
  host.post_disk([&done] { done.set_value(); });
  done.get_future().wait();
}

void AgentInstance::close_on_node() {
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

void AgentInstance::stop_listening() {
  if (!listener) return;
  if (admin) admin->connections().stop();
  host.transport().stop_listening(std::exchange(listener, runtime::ListenerId()));
}

void AgentInstance::request_stop(bool kill_tasks) {
  if (!on_stop_requested) {
    stop_request = kill_tasks;
    return;
  }
  host.delivery()->execute([observer = on_stop_requested, kill_tasks] { observer(kill_tasks); });
}

void AgentInstance::report_failure(const Error& error) {
  for (Promise<void>& stop : std::exchange(stops, {})) stop.complete(error);
  failure = error;
  if (!on_failed) return;
  host.delivery()->execute([observer = on_failed, error] { observer(error); });
}

void AgentInstance::report(const TaskStatus& status) {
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
void AgentInstance::show(const TaskObserver& observer, const TaskStatus& status) {
  host.delivery()->execute(
      [&to = host, observer, status,
       heard = lifeline->guard([this, task = status.task, sequence = status.sequence] {
         driver->on_reported(task, sequence);
       })]() mutable {
        observer(status);
        to.post(std::move(heard));
      });
}

Metrics AgentInstance::metrics() const {
  Metrics all = driver->metrics();
  add_certificate_metrics(host.transport().certificate_expiry(host.wall_now()), all);
  for (const Metrics& more : {admin->metrics(), monitor->metrics()}) {
    all.insert(all.end(), more.begin(), more.end());
  }
  return all;
}

}  // namespace cluster::agentlib
