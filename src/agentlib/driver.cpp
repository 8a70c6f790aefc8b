#include "agentlib/driver.hpp"

#include <algorithm>
#include <utility>

namespace cluster::agentlib {

AgentDriver::AgentDriver(runtime::Host& host, Launcher& launcher, Prober& prober,
                         std::shared_ptr<Checkpoint> checkpoint, CoreOptions options, Saved saved,
                         Observers observers)
    : host_(host),
      launcher_(launcher),
      prober_(prober),
      logger_(host.logger().with_part("agent")),
      observers_(std::move(observers)),
      options_(std::move(options)),
      checkpoint_(std::move(checkpoint)),
      core_(options_, std::move(saved.identity), saved.tasks, now(), logger_),
      committer_(make_committer()),
      alarm_(host.make_alarm([this] {
        if (pause_) return reload();
        core_.keep_link_until(connection_.trusted_until());
        feed([this](const Timestamp& at, Effects& effects) { core_.on_time(at, effects); });
      })),
      executors_(host),
      connection_(host, options_.link.masters, options_.link.seed, connection_observers()) {
  prober_.on_queue(lifeline_.guard([this](const TaskKey& key, std::uint64_t number, bool waits) {
    feed([&](const Timestamp& at, Effects&) { core_.on_check_queued(at, key, number, waits); });
  }));
  start_launcher(std::move(saved.tasks));
  alarm_->set(core_.deadline());
}

std::unique_ptr<AgentDriver::Committer> AgentDriver::make_committer() {
  auto committer = std::make_unique<Committer>(
      host_,
      [checkpoint = checkpoint_](const std::vector<Change>& changes) {
        return checkpoint->commit(changes);
      },
      [this](Action action) { perform(std::move(action)); },
      [this](const Error& error) { fail(error); });
  committer->keep_off_node_thread();
  return committer;
}

AgentDriver::~AgentDriver() { executors_.close_all(Error{Errc::unreachable, "the agent stops"}); }

// Tasks of executors have no process, and the launcher does not know them.
void AgentDriver::start_launcher(std::vector<TaskRow> known) {
  std::erase_if(known, [this](const TaskRow& row) {
    return static_cast<bool>(core_.tasks().executor_of(row.key));
  });
  launcher_.start(*this, known);
}

void AgentDriver::stop(bool kill_tasks) {
  if (is_over_) return observers_.on_stopped();
  if (pause_ && !kill_tasks) return perform(Stopped{});
  stop_wanted_ = kill_tasks;
  feed([&](const Timestamp& at, Effects& effects) { core_.on_stop(at, kill_tasks, effects); });
}

Result<void> AgentDriver::launch(const TaskSpec& spec, bool ends_with_agent) {
  if (is_over_) return Error{Errc::closed, "the agent was stopped, or its disk failed"};
  if (pause_) return *pause_;
  Result<void> launched;
  feed([&](const Timestamp& at, Effects& effects) {
    launched = core_.on_launch(at, spec, ends_with_agent, effects);
  });
  return launched;
}

void AgentDriver::kill(const TaskId& task, std::optional<Duration> grace) {
  feed([&](const Timestamp& at, Effects& effects) { core_.on_kill(at, task, grace, effects); });
}

void AgentDriver::on_reported(const TaskId& task, std::uint64_t sequence) {
  feed([&](const Timestamp&, Effects& effects) { core_.on_reported(task, sequence, effects); });
}

void AgentDriver::report_again() {
  feed([&](const Timestamp&, Effects& effects) { core_.report_again(effects); });
}

void AgentDriver::evict(const TaskKey& key, const std::string& why, bool is_urgent) {
  feed([&](const Timestamp& at, Effects& effects) {
    core_.on_evict(at, key, why, effects, is_urgent);
  });
}

void AgentDriver::set_total(const Resources& total) {
  feed([&](const Timestamp&, Effects& effects) { core_.on_total(total, effects); });
}

void AgentDriver::set_load(const wire::LoadReport& report) {
  feed([&](const Timestamp&, Effects& effects) { core_.on_load(report, effects); });
}

void AgentDriver::set_features(const std::vector<AgentFeature>& features) {
  options_.features = features;  // For the core that follows a full disk.
  feed([&](const Timestamp&, Effects& effects) { core_.on_features(features, effects); });
}

void AgentDriver::set_network_problems(const std::vector<AgentProblem>& problems) {
  options_.network_problems = problems;  // For the core that follows a full disk.
  feed([&](const Timestamp&, Effects& effects) { core_.on_network_problems(problems, effects); });
}

void AgentDriver::set_volumes(const std::string& report) {
  options_.volumes = report;  // For the core that follows a full disk.
  feed([&](const Timestamp&, Effects& effects) { core_.on_volumes(report, effects); });
}

void AgentDriver::set_masters(const std::vector<Endpoint>& masters) {
  options_.link.masters = masters;  // For the core that follows a full disk.
  core_.set_masters(masters);
  connection_.set_masters(masters);
}

void AgentDriver::report_disk(const wire::DiskReport& report) {
  feed([&](const Timestamp&, Effects& effects) { core_.on_disk_report(report, effects); });
}

void AgentDriver::stop_over_quota(const TaskKey& key, const std::string& why) {
  feed([&](const Timestamp& at, Effects& effects) { core_.on_over_quota(at, key, why, effects); });
}

bool AgentDriver::ask(const wire::AccessQuery& question) {
  bool is_asked = false;
  feed([&](const Timestamp&, Effects& effects) {
    is_asked = core_.on_access_query(question, effects);
  });
  return is_asked;
}

void AgentDriver::on_image_check(const TaskKey& key, const HealthCheck& check) {
  feed([&](const Timestamp&, Effects&) { core_.on_image_check(key, check); });
}

void AgentDriver::on_oom_kills(const TaskKey& key, std::uint32_t count) {
  feed([&](const Timestamp& at, Effects& effects) { core_.on_oom_kills(at, key, count, effects); });
}

void AgentDriver::on_task_images(const TaskKey& key, const std::string& digests) {
  feed([&](const Timestamp&, Effects&) { core_.on_images(key, digests); });
}

void AgentDriver::on_task_ports(const TaskKey& key, const std::string& ports) {
  feed([&](const Timestamp&, Effects&) { core_.on_extra_ports(key, ports); });
}

void AgentDriver::on_task_started(const TaskKey& key) {
  feed([&](const Timestamp& at, Effects& effects) { core_.on_started(at, key, effects); });
}

void AgentDriver::on_task_progress(const TaskKey& key, const std::string& message) {
  feed(
      [&](const Timestamp& at, Effects& effects) { core_.on_progress(at, key, message, effects); });
}

void AgentDriver::on_task_stages(const TaskKey& key, const std::vector<wire::TaskSpan>& stages) {
  if (!is_hosts(key)) trace_.add(key, stages);
}

void AgentDriver::on_task_ended(const TaskKey& key, const TaskEnd& end) {
  overdue_.erase(key);
  options_.fence.unfenced.erase(key);  // For the core that follows a full disk.
  if (const TaskRow* row = core_.tasks().find(key); row != nullptr && observers_.on_process_ended) {
    observers_.on_process_ended(*row, end.totals.value_or(TaskTotals()));
  }
  feed([&](const Timestamp& at, Effects& effects) { core_.on_ended(at, key, end, effects); });
}

void AgentDriver::on_problems(const std::vector<AgentProblem>& problems) {
  feed([&](const Timestamp& at, Effects& effects) {
    core_.on_problems(problems, effects);
    for (const AgentProblem& problem : problems) {
      if (problem.kind == problem_shutdown) core_.on_shutdown(at, effects);
    }
  });
}

void AgentDriver::perform(Action action) {
  if (is_over_ || pause_) return;
  std::visit([this](const auto& one) { perform(one); }, action);
}

void AgentDriver::perform(const Launch& launch) {
  if (cancel_late_launch(launch.key)) return;
  if (launch.restarts == 0) {
    launcher_.launch(launch.key, launch.spec, launch.ends_with_agent);
  } else {
    launcher_.restart(launch.key, launch.spec, launch.ends_with_agent, launch.restarts);
  }
}
void AgentDriver::perform(const Terminate& terminate) { launcher_.terminate(terminate.key); }
void AgentDriver::perform(const Destroy& destroy) { launcher_.destroy(destroy.key); }
void AgentDriver::perform(const BeginCheck& begin) {
  prober_.begin_in(
      begin.container, begin.key, begin.number, begin.check,
      lifeline_.guard([this, key = begin.key, number = begin.number](const std::string& problem) {
        feed([&](const Timestamp& at, Effects& effects) {
          core_.on_checked(at, key, number, problem, effects);
        });
      }));
}
void AgentDriver::perform(const RestartContainer& restart) {
  launcher_.restart_container(restart.key, restart.container);
}
void AgentDriver::perform(const GiveSecrets& secrets) {
  launcher_.give_secrets(secrets.key, secrets.values);
}
void AgentDriver::perform(const AbandonCheck& check) { prober_.abandon(check.key, check.number); }

void AgentDriver::perform(const Forget& forget) {
  overdue_.erase(forget.key);
  trace_.forget(forget.key);
  launcher_.forget(forget.key);
}

void AgentDriver::perform(const Report& report) { observers_.on_report(report.status); }

void AgentDriver::perform(const wire::DiskWatchList& list) {
  if (observers_.on_disk_list) observers_.on_disk_list(list);
}

void AgentDriver::perform(const wire::JobFilesRelease& release) {
  launcher_.release_files(release.tasks, lifeline_.guard([this](const wire::JobFilesQuery& held) {
    feed([&](const Timestamp&, Effects& effects) { core_.on_held_files(held, effects); });
  }));
}

// The observer may stop tasks, which must not happen among the effects of another input.
void AgentDriver::perform(const wire::DiskVerdict& verdict) {
  if (observers_.on_disk_verdict)
    host_.post(lifeline_.guard([this, verdict] { observers_.on_disk_verdict(verdict); }));
}

void AgentDriver::perform(const VolumeLease& lease) {
  options_.fence.lease = lease;  // For the core that follows a full disk.
  if (observers_.on_lease) observers_.on_lease(lease);
}

void AgentDriver::perform(const GiveVerdict& given) {
  if (observers_.on_verdict) observers_.on_verdict(given.verdict);
}

void AgentDriver::perform(const DeleteVolume& one) {
  auto done = lifeline_.guard([this, volume = one.volume](const std::string& problem) {
    feed([&](const Timestamp&, Effects& effects) {
      core_.on_volume_removed(volume, problem, effects);
    });
  });
  if (observers_.remove_volume) return observers_.remove_volume(one.volume, std::move(done));
  host_.post([done = std::move(done)]() mutable { done(std::string()); });
}

void AgentDriver::perform(const Stopped&) {
  is_over_ = true;
  connection_.close_all();
  alarm_->set(time_never);
  executors_.close_all(Error{Errc::unreachable, "the agent stops"});
  if (std::exchange(was_registered_, false)) observers_.on_registration(false);
  observers_.on_stopped();
}

void AgentDriver::fail(const Error& error) {
  if (error.code == Errc::disk_full) return pause(error);
  logger_.error("the checkpoint failed; this agent does nothing more", "why", error.message());
  Effects last;
  core_.on_disk_fault(runtime::DiskFault{true, "its disk has failed: " + error.message()}, last);
  for (Action& action : last.now) perform(std::move(action));
  is_over_ = true;
  failure_ = error;
  alarm_->set(time_never);
  disconnect();
  observers_.on_failed(error);
}

void AgentDriver::disconnect() {
  executors_.close_all(Error{Errc::unreachable, "the agent's disk failed or is full"});
  connection_.close_all();
  link_ = LinkId();
  if (std::exchange(was_registered_, false)) observers_.on_registration(false);
}

void AgentDriver::pause(const Error& error) {
  logger_.error("the disk is full; no task is accepted until there is room", "why",
                error.message());
  pause_ = error;
  prober_.abandon_all();
  disconnect();
  // The reload must not run here, because the failed committer is still on the call stack. It waits
  // between attempts: what failed may fail again at once.
  const Time at = std::max(host_.now(), reload_after_);
  reload_after_ = at + options_.disk_pause;
  alarm_->set(at);
}

void AgentDriver::reload() {
  alarm_->set(time_never);
  host_.post_disk([&host = host_, checkpoint = checkpoint_,
                   done = lifeline_.guard(
                       [this](Result<Saved> saved) { resume(std::move(saved)); })]() mutable {
    auto saved = checkpoint->reload();
    host.post(
        [done = std::move(done), saved = std::move(saved)]() mutable { done(std::move(saved)); });
  });
}

void AgentDriver::resume(Result<Saved> saved) {
  if (is_over_) return;
  if (!saved && saved.error().code == Errc::disk_full) {
    return alarm_->set(host_.now() + options_.disk_pause);
  }
  const Error why = *std::exchange(pause_, std::nullopt);
  if (!saved) return fail(saved.error());
  // The host's own tasks that were accepted but not written: only the driver can report their loss.
  std::vector<TaskStatus> dropped = core_.tasks().hosts_beyond(saved->tasks);
  groups_ += committer_->groups();
  committer_ = make_committer();
  core_ = AgentCore(options_, std::move(saved->identity), saved->tasks, now(), logger_);
  for (const auto& [name, value] : variables_) core_.set_variable(name, value);
  start_launcher(std::move(saved->tasks));
  feed([&](const Timestamp& at, Effects& effects) {
    core_.on_disk_full(at, why.message(), effects);
    core_.report_again(effects);
  });
  for (TaskStatus& status : dropped) {
    status.state = TaskState::dropped;
    status.sequence += 1;
    status.reason = "disk";
    status.message = why.message();
    observers_.on_report(status);
  }
  if (stop_wanted_) stop(*stop_wanted_);
}

Metrics AgentDriver::metrics() const {
  const TaskCounters& tasks = core_.tasks().counters();
  using Kind = Metric::Kind;
  Metrics metrics = {
      {"cluster_agent_tasks", "Tasks that have not ended.", Kind::gauge,
       static_cast<double>(core_.tasks().open())},
      {"cluster_agent_tasks_kept", "Tasks that may not be forgotten yet, ended ones too.",
       Kind::gauge, static_cast<double>(core_.tasks().size())},
      {"cluster_agent_tasks_launched_total", "Tasks launched by this process.", Kind::counter,
       static_cast<double>(tasks.launched)},
      {"cluster_agent_tasks_ended_total", "Tasks that ended.", Kind::counter,
       static_cast<double>(tasks.ended)},
      {"cluster_agent_tasks_failed_total", "Tasks that ended failed, lost or refused.",
       Kind::counter, static_cast<double>(tasks.failed)},
      {"cluster_agent_registered", "1 while a leading master knows this agent.", Kind::gauge,
       core_.is_registered() ? 1.0 : 0.0},
      {"cluster_agent_registrations_total", "Registrations with a leading master.", Kind::counter,
       static_cast<double>(core_.registrations())},
      {"cluster_agent_garbage_total", "Messages from masters that could not be read.",
       Kind::counter, static_cast<double>(garbage_)},
      {"cluster_agent_commits_total", "Groups of changes made durable.", Kind::counter,
       static_cast<double>(groups_ + committer_->groups())},
  };
  for (Metric& metric : connection_.metrics()) metrics.push_back(std::move(metric));
  return metrics;
}

}  // namespace cluster::agentlib
