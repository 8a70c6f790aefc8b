// The agent's driver: passes events to the core and performs its effects on the transport, the
// checkpoint and the launcher. Node thread only.
//
// If the disk has no room for a change, the driver returns to the durable state, like a restarted
// agent: changes that could not be written were neither performed nor reported.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agentlib/checkpoint.hpp"
#include "agentlib/core.hpp"
#include "agentlib/executor/executor_links.hpp"
#include "agentlib/health/prober.hpp"
#include "agentlib/launch_trace.hpp"
#include "agentlib/launcher.hpp"
#include "agentlib/master_connection.hpp"
#include "cluster/metrics.hpp"
#include "runtime/committer.hpp"
#include "runtime/host.hpp"
#include "runtime/transport.hpp"

namespace cluster::agentlib {

class AgentDriver final : public LaunchObserver, public ExecutorPort {
 public:
  struct Observers {
    std::function<void(bool is_registered)> on_registration;  // Called at each change.
    // Called at most once; no other call follows.
    std::function<void(const Error&)> on_failed;
    std::function<void()> on_stopped;  // Called once, after `stop`.
    // Receives the statuses of the host's own tasks.
    std::function<void(const TaskStatus&)> on_report;
    // The process of an executor runs, and needs a way to subscribe; or it has ended.
    std::function<void(const TaskKey& executor, bool is_running)> on_executor{};
    std::function<void(const wire::AccessVerdict&)> on_verdict{};  // The answers to `ask`.
    // Deletes a persistent volume, and calls `done` with the reason if it is still there. Without
    // this function, there are no volumes.
    using VolumeDone = std::function<void(const std::string& problem)>;
    std::function<void(const std::string& volume, VolumeDone done)> remove_volume{};
    std::function<void(const AttachRelay&)> attach_relay{};
    // Returns the endpoint to register with on this new session.
    std::function<Endpoint(runtime::SessionId, const Endpoint& master)> advertise{};
    std::function<void(const TaskRow&, const TaskTotals&)> on_process_ended{};
    std::function<void(const wire::DiskWatchList&)> on_disk_list{};
    std::function<void(const wire::DiskVerdict&)> on_disk_verdict{};
    std::function<void(const wire::TaskToken&)> on_token{};
    std::function<void(const VolumeLease&)> on_lease{};  // Passes it to the tasks' supervisors.
    // The agent has registered through another master than before, which may be the leader.
    std::function<void(const Endpoint& home)> on_home{};
  };

  // `launcher` and `prober` must outlive this. The disk thread shares the checkpoint while it
  // writes.
  AgentDriver(runtime::Host& host, Launcher& launcher, Prober& prober,
              std::shared_ptr<Checkpoint> checkpoint, CoreOptions options, Saved saved,
              Observers observers);
  ~AgentDriver() override;

  void stop(bool kill_tasks);
  // These are for the host's own tasks, like the core's functions.
  Result<void> launch(const TaskSpec&, bool ends_with_agent);
  void kill(const TaskId&, std::optional<Duration> grace);
  void on_reported(const TaskId&, std::uint64_t sequence);
  void report_again();
  // These are for TaskMonitor.
  void evict(const TaskKey&, const std::string& why, bool is_urgent);
  void set_total(const Resources&);
  void set_load(const wire::LoadReport&);
  void set_features(const std::vector<AgentFeature>&);  // When a CSI plug-in has answered.
  void set_network_problems(const std::vector<AgentProblem>&);
  void set_volumes(const std::string& report);  // A `VolumeReport` as JSON.
  void set_masters(const std::vector<Endpoint>&);
  // Asks the master about somebody's rights. Returns false if there is none that knows the
  // question.
  bool ask(const wire::AccessQuery& question);
  // These are for DiskAccounting.
  void report_disk(const wire::DiskReport&);
  void stop_over_quota(const TaskKey&, const std::string& why);

  // driver_executors.cpp
  Result<void> subscribe(ExecutorLink& link, const wire::SubscribeExecutor& request) override;
  void unsubscribe(const ExecutorLink& link) override;
  Result<void> update(const TaskKey& executor, const wire::ExecutorUpdate& update) override;
  Result<void> send(const TaskKey& executor, Bytes data) override;
  void set_variable(const std::string& name, std::string value) override;

  const AgentCore& core() const { return core_; }
  const Endpoint& home() const { return home_; }     // That of the last registration.
  const Error& failure() const { return failure_; }  // Its code is `ok` if there was no failure.
  const std::optional<runtime::DiskFault>& disk_fault() const { return disks_.fault(); }
  Metrics metrics() const;

 private:
  MasterConnection::Observers connection_observers();
  void on_open(runtime::SessionId session, const Endpoint& leader);
  void on_message(const Bytes& message);
  void on_hold(const Endpoint& home, const Error& why);
  void on_close(const Error& why);
  void on_registered();
  void on_image_check(const TaskKey& key, const HealthCheck& check) override;
  void on_task_images(const TaskKey& key, const std::string& digests) override;
  void on_task_ports(const TaskKey& key, const std::string& ports) override;
  void on_task_started(const TaskKey& key) override;
  void on_task_progress(const TaskKey& key, const std::string& message) override;
  void on_task_stages(const TaskKey& key, const std::vector<wire::TaskSpan>& stages) override;
  void on_oom_kills(const TaskKey& key, std::uint32_t count) override;
  void on_task_ended(const TaskKey& key, const TaskEnd& end) override;
  void on_problems(const std::vector<AgentProblem>& problems) override;

  Timestamp now() const { return {.now = host_.now(), .wall = host_.wall_now()}; }
  // Passes an input to the core and performs its effects; does nothing once the driver is over.
  template <class Input>
  void feed(Input input);
  void perform(Action action);
  void perform(const Dial&);
  void perform(const Hang&);
  void perform(const Send&);
  void perform(const Launch&);
  void perform(const Terminate&);
  void perform(const Destroy&);
  void perform(const BeginCheck&);
  void perform(const RestartContainer&);
  void perform(const GiveSecrets&);
  void perform(const AbandonCheck&);
  void perform(const Forget&);
  void perform(const ToExecutor&);
  void perform(const CloseExecutor&);
  void perform(const ServeExecutor&);
  void perform(const LimitExecutor&);
  void perform(const Report&);
  void perform(const Stopped&);
  void perform(const GiveVerdict&);
  void perform(const DeleteVolume&);
  void perform(const AttachRelay&);
  void perform(const wire::DiskWatchList&);
  void perform(const wire::DiskVerdict&);
  void perform(const wire::JobFilesRelease&);
  void perform(const VolumeLease&);
  using Committer = runtime::Committer<Change, Action>;
  std::unique_ptr<Committer> make_committer();
  void fail(const Error& error);
  void disconnect();
  void start_launcher(std::vector<TaskRow> known);
  void pause(const Error& error);
  void reload();
  void resume(Result<Saved> saved);

  // driver_disks.cpp
  void on_disk_tick();
  void note_overdue(const Effects&);
  bool cancel_late_launch(const TaskKey&);

  runtime::Host& host_;
  Launcher& launcher_;
  Prober& prober_;
  Logger logger_;
  Observers observers_;
  CoreOptions options_;
  std::shared_ptr<Checkpoint> checkpoint_;
  AgentCore core_;
  std::unique_ptr<Committer> committer_;
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::DiskHealth disks_{host_, options_.disks, [this] { return committer_->writing_since(); },
                             [this] { on_disk_tick(); }};
  std::map<TaskKey, bool> overdue_;  // These were told to end; true: their grace period is over.
  ExecutorLinks executors_;
  LaunchTrace trace_;
  std::map<std::string, std::string>
      variables_;  // `set_variable` set them; a new core gets them again.
  LinkId link_;
  MasterConnection connection_;
  Endpoint home_;
  bool was_registered_ = false;
  bool is_over_ = false;  // The driver has failed or was stopped.
  // Why the checkpoint is being reopened. Nothing else happens in the meantime.
  std::optional<Error> pause_;
  Time reload_after_ = Time::min();  // The earliest time for the next attempt.
  // The requested `kill_tasks`; kept here because the core loses its state in a pause.
  std::optional<bool> stop_wanted_;
  Error failure_{.code = Errc::ok};
  std::uint64_t garbage_ = 0;  // Messages that could not be read.
  std::uint64_t groups_ = 0;   // Written by earlier committers.
  runtime::Lifeline lifeline_;
};

template <class Input>
void AgentDriver::feed(Input input) {
  if (is_over_ || pause_) return;
  Effects effects;
  input(now(), effects);
  note_overdue(effects);
  for (Action& action : effects.now) perform(std::move(action));
  committer_->submit(std::move(effects.changes), std::move(effects.then));
  if (is_over_ || pause_) return;
  alarm_->set(core_.deadline());
  if (core_.is_registered() == was_registered_) return;
  was_registered_ = core_.is_registered();
  if (was_registered_) on_registered();
  observers_.on_registration(was_registered_);
}

}  // namespace cluster::agentlib
