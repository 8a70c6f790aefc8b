// A running agent: connects checkpoint, launcher, driver and admin lane.
#pragma once

#include <atomic>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <utility>

#include "agentlib/admin_service.hpp"
#include "agentlib/advertised_address.hpp"
#include "agentlib/agent_modules.hpp"
#include "agentlib/agent_setup.hpp"
#include "agentlib/driver.hpp"
#include "agentlib/executor/executor_sockets.hpp"
#include "agentlib/health/task_prober.hpp"
#include "agentlib/identity/task_identities.hpp"
#include "agentlib/known_masters.hpp"
#include "agentlib/lmdb_checkpoint.hpp"
#include "agentlib/monitor/disk_accounting.hpp"
#include "agentlib/monitor/task_monitor.hpp"
#include "agentlib/storage/volume_inventory.hpp"
#include "api/admin/client.hpp"
#include "cluster/agent.hpp"

namespace cluster::agentlib {

struct AgentInstance {
  using TaskObserver = std::function<void(const TaskStatus&)>;

  AgentInstance(runtime::Host& h, AgentModules with) : host(h), modules(std::move(with)) {}
  ~AgentInstance();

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
  void set_home(const Endpoint&);  // The agent has registered through this master.
  void watch_volumes();
  void tell_external_volumes(const Identity& identity);
  CoreOptions core_options(const AgentOptions& options, FenceOptions fence) const;
  void store_lease(const VolumeLease&);
  void request_stop(bool kill_tasks);
  void report(const TaskStatus& status);
  void show(const TaskObserver& observer, const TaskStatus& status);
  void report_failure(const Error& error);
  Metrics metrics() const;  // Node thread only.

  runtime::Host& host;
  runtime::HostHold hold = host.hold();
  const AgentModules modules;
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
  std::shared_ptr<ExternalStorage> external_volumes;  // Null if there is no plug-in and no volume.
  std::shared_ptr<VolumeInventory> inventory;
  std::vector<VolumeHold> blocked_volumes;  // Their interrupted switch could not be completed.
  std::string supervisor_path;

  // These are used only on the node thread.
  std::shared_ptr<Checkpoint> checkpoint;
  std::optional<KnownMasters> known_masters;
  std::function<void(const std::vector<Endpoint>&)> on_masters;
  std::optional<Endpoint> home;
  std::function<void(const Endpoint&)> on_home;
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
  std::unique_ptr<VolumeRequests> copies;
  std::unique_ptr<ImageRequests> images;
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

}  // namespace cluster::agentlib
