// Masters and agents in a simulated world: the drivers and cores that run in production, on
// simulated processes, disks and a simulated network. Only the agents' tasks are simulated.
//
// Its user runs the world's events, calls `look` after each, and decides which faults happen.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "agentlib/driver.hpp"
#include "cluster/log.hpp"
#include "master/control/host.hpp"
#include "master/controllers/services/core.hpp"
#include "master/driver.hpp"
#include "master/replica/driver.hpp"
#include "sim/network.hpp"
#include "sim/node_disks.hpp"
#include "sim/process.hpp"
#include "sim/tasks/agent_disk.hpp"
#include "sim/tasks/checker.hpp"
#include "sim/tasks/launcher.hpp"
#include "sim/tasks/machine.hpp"

namespace cluster::sim {

struct SimMaster;

struct TaskClusterOptions {
  std::size_t masters = 3;
  std::size_t agents = 3;
  std::size_t zones = 1;               // The agents take turns to be in these.
  Resources resources;                 // Each agent has these.
  std::vector<AgentFeature> features;  // Each agent supports these.
  AgentNetwork network{};              // Each agent asks for this.
  PlanTask plan;
  std::uint64_t first_process = 1;  // The id of the first master's process; the others follow.
  std::function<Logger(const std::string& name)> logger;
  std::uint32_t format = 0;  // The masters raise the state to this format; 0: the newest.
  // The masters begin as the previous release, which reads `format_oldest_served`, until `upgrade`.
  bool begins_old = false;
  SnapshotPolicy snapshots{};
  // Multiplies the following intervals, and all others at which masters and agents look at each
  // other, so that simulated days pass quickly.
  std::int64_t pace = 1;
  Duration ping_interval = std::chrono::milliseconds(250);
  Duration agent_timeout = std::chrono::milliseconds(1500);
  Duration agent_gone_after{};
  Duration offer_timeout{};
  services::ServiceTuning services{};
  services::HttpClient http{};  // The leading master uses it.
  // The leading master asks agents with it to copy volumes.
  std::function<void(const SimMaster&, const services::VolumeRequest&,
                     master::Surroundings::Done<wire::VolumeProgress>)>
      ask_agent{};
  // Completes the world of the controllers whenever a master starts.
  std::function<void(SimMaster&, master::Surroundings&)> surround{};
  // Called after a master has applied an entry.
  std::function<void(Position, const std::vector<ClusterEvent>&, const ClusterState&)> on_entry{};
  // Called when the masters were restored from a backup, before they start.
  std::function<void()> on_restore{};
  bool checks_entries = true;  // The checker scans the state, which tests of costs cannot have.
  Duration fence_after{};      // Each agent begins with this, multiplied by `pace`.
  bool takes_uplinks = true;   // False: no master can be a home, so agents go to the leader.
};

struct SimMaster {
  std::string name;
  Peer peer;
  ProcessOptions process;
  NodeDisks disks;
  // The current process and what runs in it.
  Process* host = nullptr;
  std::unique_ptr<registry::RegistryDriver> registry;
  std::optional<Log> log;
  std::unique_ptr<master::MasterDriver> driver;
  std::unique_ptr<master::ControllerHost> controllers;
  std::unique_ptr<runtime::DiskHealth> disk_health;
  master::Core* core = nullptr;  // While it leads.
  Time leads_since{};            // By its own clock.
  std::uint64_t checked = 0;     // The changes that were checked last.
  bool is_up = false;
  bool is_old = false;  // It runs the previous release.
};

struct SimAgent {
  std::string name;
  std::string zone;                               // Its attribute "zone".
  std::map<std::string, std::string> attributes;  // A pool gives it these, which override `zone`.
  ProcessOptions process;
  AgentDisk disk;
  std::unique_ptr<TaskMachine> machine;
  std::uint32_t directories = 1;  // Each has an agent of its own.
  std::uint32_t boots = 1;
  // The current process and what runs in it.
  Process* host = nullptr;
  std::unique_ptr<SimLauncher> launcher;
  std::unique_ptr<SimProber> prober;
  std::unique_ptr<agentlib::AgentDriver> driver;
  bool is_up = false;
  bool is_deleted = false;  // Its machine never starts again.
  bool has_ended = false;   // Its driver has failed or was stopped, and must be started again.
  Duration fence_after{};   // A change applies from its next start.
};

struct MastersBackup {
  std::vector<NodeDisks> disks;
  TaskChecker checker;
};

class TaskCluster {
 public:
  TaskCluster(World&, Network&, TaskClusterOptions);
  TaskCluster(const TaskCluster&) = delete;
  TaskCluster& operator=(const TaskCluster&) = delete;
  ~TaskCluster();  // The world must have ended.

  std::deque<SimMaster>& masters() { return masters_; }
  std::deque<SimAgent>& agents() { return agents_; }
  TaskChecker& checker() { return checker_; }
  std::vector<Endpoint> endpoints() const;  // Returns those of the masters.

  SimAgent& add_agent();  // Adds a machine, which is not started yet.
  bool can_reach(ProcessId from, const SimAgent&) const;  // True if it is up and not cut off.

  void watch_disks() { watches_disks_ = true; }  // Processes that start from now on do that.
  void start_all();                              // Starts whatever is down.
  void start(SimMaster&);
  void start(SimAgent&);
  // Kills the process. Disks keep their data, and an agent's tasks go on.
  void crash(SimMaster&);
  void crash(SimAgent&);
  void crash_all();
  void fail_machine(SimAgent&);  // Kills the agent and its tasks, as when the power fails.
  // Starts the agent in a new directory, as operators do after it was declared gone.
  void replace(SimAgent&);
  // Starts a copy of the agent's directory on a new machine, which is not among `agents`.
  SimAgent& clone(const SimAgent&);
  MastersBackup back_up() const;
  void restore(const MastersBackup&);  // Restarts all masters from it, as a new cluster.
  // Cuts all agents off from one master, or from all if it is null.
  void cut_agents_off(const SimMaster* only = nullptr);
  // Restarts a master with the present version.
  void upgrade(SimMaster& master) {
    crash(master);
    master.is_old = false;
    start(master);
  }
  // Raises the state's format if all masters read a newer one, as masters do again and again.
  void raise_format();

  // Checks the leading masters; call it after each event.
  void look();
  SimMaster* leader();  // Returns nullptr if no master considers itself the leader.
  std::uint64_t terms() const { return terms_; }  // How often a master has begun to lead.
  // Proposes an operator's command. Returns false if nobody leads. The command may be lost.
  bool propose(ClusterCommand);
  // Says what is not over yet, once there are no faults and nobody launches tasks any more. Empty
  // if no task is open, running or recorded anywhere.
  std::string unsettled();

 private:
  ProcessOptions next_process(const std::string& name);
  Process& boot(const ProcessOptions&);
  master::Surroundings surroundings_of(SimMaster&) const;
  void lead(SimMaster&, bool is_leading);
  std::uint32_t wanted_format() const;
  agentlib::CoreOptions options_of(const SimAgent&) const;
  runtime::DiskHealthOptions disk_options() const;
  void check_fences();
  std::string describe(const TaskRecord&) const;

  World& world_;
  Network& network_;
  const TaskClusterOptions options_;
  TaskChecker checker_;
  std::deque<SimMaster> masters_;
  std::deque<SimAgent> agents_;
  std::deque<SimAgent> clones_;
  ClusterUid log_id_{7};
  bool watches_disks_ = false;
  std::uint64_t terms_ = 0;
  std::uint64_t next_process_ = options_.first_process;
  // Includes dead processes, because events may still refer to them.
  std::vector<std::unique_ptr<Process>> processes_;
};

}  // namespace cluster::sim
