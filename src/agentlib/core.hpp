// The agent's core: combines its tasks and its link to the leading master. Pure: it receives events
// with their time and returns Effects.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "agentlib/fence.hpp"
#include "agentlib/master_link.hpp"
#include "agentlib/model.hpp"
#include "agentlib/tasks.hpp"
#include "api/model/agent_holder.hpp"
#include "cluster/logger.hpp"
#include "runtime/disk_health.hpp"

namespace cluster::agentlib {

struct CoreOptions {
  LinkOptions link;
  std::string hostname;
  Endpoint endpoint;  // The endpoint of its own admin lane.
  Resources total;
  std::map<std::string, std::string> attributes;
  std::vector<Reservation> reserved{};  // Parts of `total`.
  std::string isolation;
  std::vector<AgentFeature> features;                   // One for each name in `all_needs()`.
  std::string directory{};                              // The agent's.
  Duration resend_interval = std::chrono::seconds(10);  // For updates without an acknowledgement.
  Duration stop_timeout = std::chrono::seconds(10);
  // How long to refuse tasks after the checkpoint was full.
  Duration disk_pause = std::chrono::seconds(5);
  std::string volumes{};  // A `VolumeReport` as JSON.
  std::vector<AgentProblem> network_problems{};
  AgentHolder holder{};
  std::string version{};
  std::optional<CertificateExpiry> certificate{};
  AgentNetwork network{};
  FenceOptions fence{};
  runtime::DiskHealthOptions disks{};
};

class AgentCore {
 public:
  AgentCore(CoreOptions options, Identity identity, std::vector<TaskRow> recovered,
            const Timestamp& at, Logger logger);

  // These two take effect with the next link.
  void set_endpoint(const Endpoint& endpoint) { options_.endpoint = endpoint; }
  void set_masters(const std::vector<Endpoint>& masters) { link_.set_masters(masters); }

  void on_link_open(const Timestamp&, LinkId, Effects&);
  void on_link_close(const Timestamp&, LinkId, const Error& why, Effects&);
  // The link has ended, and `home` will open the one that this returns.
  LinkId on_link_hold(const Timestamp&, LinkId, const Endpoint& home, const Error& why);
  void keep_link_until(Time until) { link_.keep_until(until); }
  void on_message(const Timestamp&, LinkId, const wire::AgentMessage&, Effects&);
  void on_oom_kills(const Timestamp&, const TaskKey&, std::uint32_t count, Effects&);
  void on_extra_ports(const TaskKey& key, const std::string& ports) {
    tasks_.on_extra_ports(key, ports);
  }
  void on_image_check(const TaskKey& key, const HealthCheck& check) {
    tasks_.on_image_check(key, check);
  }
  void on_images(const TaskKey& key, const std::string& digests) { tasks_.on_images(key, digests); }
  void on_started(const Timestamp&, const TaskKey&, Effects&);
  // Says what a task that has not started is waiting for.
  void on_progress(const Timestamp&, const TaskKey&, const std::string& message, Effects&);
  void on_ended(const Timestamp&, const TaskKey&, const TaskEnd&, Effects&);
  // The result of a health check (BeginCheck); an empty problem means success.
  void on_checked(const Timestamp&, const TaskKey&, std::uint64_t number,
                  const std::string& problem, Effects&);
  // A check waits for a free place, or begins after such a wait.
  void on_check_queued(const Timestamp&, const TaskKey&, std::uint64_t number, bool is_waiting);
  // Ends a task on revocable resources, because others need what it uses.
  void on_evict(const Timestamp&, const TaskKey&, std::string why, Effects&, bool is_urgent = true);
  // The agent offers these resources from now on.
  void on_total(Resources total, Effects&);
  void on_features(std::vector<AgentFeature> features, Effects&);  // The same for its features.
  void on_volumes(std::string report, Effects&);                   // The same for its volumes.
  void on_certificate(const std::optional<CertificateExpiry>&, Effects&);
  void on_time(const Timestamp&, Effects&);
  // Receives the complete list of problems that the launcher has found with this machine.
  void on_problems(std::vector<AgentProblem>, Effects&);
  void on_network_problems(std::vector<AgentProblem>, Effects&);  // The same from the probes.
  // The machine shuts down: ends all tasks, so that they run again later or elsewhere.
  void on_shutdown(const Timestamp&, Effects&);
  // The checkpoint was full, so no task is accepted for a while.
  void on_disk_full(const Timestamp&, std::string why, Effects&);
  // No task is accepted while a disk hangs or fails. None: all disks work.
  void on_disk_fault(const std::optional<runtime::DiskFault>&, Effects&);
  // False: see `Checkpoint::has_reserve`.
  void set_reserve(bool has_reserve) { has_reserve_ = has_reserve; }
  // These are the calls of executors: see `ExecutorPort`.
  Result<void> on_executor(const Timestamp&, ExecutorLinkId, const wire::SubscribeExecutor&,
                           Effects&);
  void on_executor_gone(const Timestamp&, ExecutorLinkId, Effects&);
  Result<void> on_executor_update(const Timestamp&, const TaskKey& executor,
                                  const wire::ExecutorUpdate&, Effects&);
  Result<void> on_executor_data(const TaskKey& executor, Bytes data, Effects&);
  void set_variable(const std::string& name, std::string value) {
    tasks_.set_variable(name, std::move(value));
  }
  // Asks the master about somebody's rights; `GiveVerdict` follows. Returns false without a master.
  bool on_access_query(const wire::AccessQuery&, Effects&);
  // Sends the report if this master has asked for reports.
  void on_disk_report(const wire::DiskReport&, Effects&);
  void on_held_files(const wire::JobFilesQuery&, Effects&);
  void on_load(const wire::LoadReport&, Effects&);
  void on_over_quota(const Timestamp&, const TaskKey&, std::string why, Effects&);
  // Answers `DeleteVolume`. `problem` says why the volume is still there; empty: it is gone.
  void on_volume_removed(const std::string& volume, const std::string& problem, Effects&);
  // These are for the host's own tasks: see `Agent`.
  Result<void> on_launch(const Timestamp&, const TaskSpec&, bool ends_with_agent, Effects&);
  void on_kill(const Timestamp&, const TaskId&, std::optional<Duration> grace, Effects&);
  // The host has received this status.
  void on_reported(const TaskId&, std::uint64_t sequence, Effects&);
  // Reports statuses that the host has not received.
  void report_again(Effects&);
  // Leads to exactly one `Stopped`.
  void on_stop(const Timestamp&, bool kill_tasks, Effects&);

  Time deadline() const;
  const Identity& identity() const { return identity_; }
  bool is_registered() const { return link_.is_registered(); }
  const Endpoint& home() const { return link_.master(); }  // Only while it is registered.
  bool is_standalone() const { return options_.link.masters.empty(); }  // It serves no cluster.
  const std::string& problem() const { return link_.problem(); }
  const Tasks& tasks() const { return tasks_; }
  const CoreOptions& options() const { return options_; }
  std::uint64_t registrations() const { return registrations_; }

 private:
  enum class Stop { no, killing, telling, done };

  void receive(const Timestamp&, const wire::RunTask&, Effects&);
  void receive(const Timestamp&, const wire::KillAgentTask&, Effects&);
  void receive(const Timestamp&, const wire::AgentUpdateAck&, Effects&);
  void receive(const Timestamp&, const wire::AgentExecutorMessage&, Effects&);
  void receive(const Timestamp&, const wire::AccessVerdict&, Effects&);
  void receive(const Timestamp&, const wire::RemoveAgentVolume&, Effects&);
  void receive(const Timestamp&, const wire::OpenRelay&, Effects&);
  void receive(const Timestamp&, const wire::DiskWatchList&, Effects&);
  void receive(const Timestamp&, const wire::DiskVerdict&, Effects&);
  void receive(const Timestamp&, const wire::JobFilesRelease&, Effects&);
  void receive(const Timestamp&, const wire::AgentPing&, Effects&);
  void receive(const Timestamp&, const wire::LeaseRenewal&, Effects&);
  void receive(const Timestamp&, const wire::AgentRegistered&, Effects&);
  void receive(const Timestamp&, const wire::AgentRefused&, Effects&);
  void receive(const Timestamp&, const wire::AgentRedirect&, Effects&);
  template <class Other>
  void receive(const Timestamp&, const Other&, Effects&);

  void register_on(LinkId, Effects&);
  void describe_again(Effects&);
  void tell(Time now, const Tasks::Told&, Effects&);
  void tell_masters(Time now, Tasks::Told, Effects&);
  void advance_stop(const Timestamp&, Effects&);
  std::vector<AgentProblem> all_problems() const;
  std::optional<AgentProblem> disk_problem() const;
  void tell_problems(Effects&);
  void tell_load(Effects&);
  void renew_lease(const Timestamp&, Effects&);
  void save_identity(Effects&);

  CoreOptions options_;
  Identity identity_;
  bool is_identity_saved_ = true;
  bool has_reserve_ = true;
  Tasks tasks_;
  MasterLink link_;
  Fence fence_{options_.fence};
  Logger logger_;
  Time resend_at_ = time_never;
  Stop stop_ = Stop::no;
  Time give_up_at_ = time_never;
  std::vector<AgentProblem> problems_;  // Reported by the launcher.
  std::optional<AgentProblem> full_;    // Set while the checkpoint has no room.
  Time full_until_ = time_never;        // When to try the checkpoint again.
  std::optional<AgentProblem> disk_fault_;
  // The problems that the master knows from the registration.
  std::vector<AgentProblem> registered_with_;
  // Resources or features have changed since the last request to register.
  bool has_new_description_ = false;
  bool has_new_condition_ = false;     // The same for volumes and the certificate.
  LinkId disk_link_;                   // The last `DiskWatchList` came on this link.
  Time review_files_at_ = time_never;  // When the next JobFilesQuery is due.
  std::optional<wire::LoadReport> load_;
  bool has_resumed_ = false;
  std::uint64_t registrations_ = 0;
};

}  // namespace cluster::agentlib
