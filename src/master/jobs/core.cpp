#include "master/jobs/core.hpp"

#include <algorithm>
#include "api/model/colocation.hpp"

#include "api/model/volume_backups.hpp"

namespace cluster::jobs {

JobCore::JobCore(const ClusterState& registry, Time now, WallTime wall, Logger logger,
                 JobTuning tuning)
    : registry_(registry),
      begun_(now),
      begun_wall_(wall),
      logger_(std::move(logger)),
      tuning_(tuning),
      instances_(registry),
      rooms_(tuning.trial_interval),
      room_maker_(registry),
      homes_(registry),
      holds_(registry),
      clock_{.now = now, .wall = wall},
      wall_(wall) {
  instances_.load_some(tuning_.loaded_at_once, now, wall);
}

void JobCore::on(Time now, WallTime, const ClientTell& news, JobEffects& effects) {
  if (const auto* update = std::get_if<TellUpdate>(&news)) {
    take_update(now, update->status);
  } else if (std::holds_alternative<TellSubscribed>(news)) {
    connected_ = is_round_due_ = true;
    // Launches that were in progress when the session broke are in the registry by now, or may be
    // sent again: the same attempt has the same id, which the registry accepts only once.
    instances_.forget_launching(now);
    kill_at_ = now;
  } else if (std::holds_alternative<TellDisconnected>(news)) {
    connected_ = false;
  }
  settle(now, effects);
}

void JobCore::on(Time now, WallTime wall, const std::vector<ClusterEvent>& events,
                 JobEffects& effects) {
  clock_ = {.now = now, .wall = wall};
  for (const ClusterEvent& event : events) {
    instances_.on(event, now, wall);
    groups_.on(event);
    unblock(event);
    reservations_.on(event);
    kept_.on(event, now);
    note_end(event);
    if (reservations_.is_due() || kept_.is_due()) is_round_due_ = true;
    if (holds_.on(event)) on_holds_changed();
    using Kind = ClusterEvent::Kind;
    const bool is_of_cluster =
        event.kind == Kind::agent_registered || event.kind == Kind::agent_lost ||
        event.kind == Kind::agent_changed || event.kind == Kind::role_changed;
    // An instance may begin anew elsewhere now.
    const bool is_of_volumes =
        event.kind == Kind::document_changed &&
        (service_of_volumes(event.document) || event.document.starts_with(colocation_documents) ||
         event.document.starts_with(evacuation_documents) ||
         documents::volume_recoveries.has_name(event.document));
    if (is_of_cluster || is_of_volumes || is_awaited(event)) is_round_due_ = true;
  }
  settle(now, effects);
}

void JobCore::on_time(Time now, JobEffects& effects) {
  instances_.load_some(
      tuning_.loaded_at_once, now,
      clock_.wall + std::chrono::duration_cast<WallTime::duration>(now - clock_.now));
  settle(now, effects);
}

void JobCore::on_holds_changed() {
  is_round_due_ = true;
  forget_starved();
}

// The registry reports the ends of tasks that it knows; updates matter only for those that it never
// knew.
void JobCore::take_update(Time now, const TaskStatus& status) {
  const bool is_loss = status.state == TaskState::dropped || status.state == TaskState::lost;
  if (!is_loss && status.state != TaskState::error) return;
  const auto known = registry_.tasks().find(TaskKey{jobs_framework(), status.task});
  if (known != registry_.tasks().end()) return;
  ++counts_.refused;
  logger_.debug("launch refused", "task", status.task, "why", status.message);
  instances_.refused(status.task, is_loss, status.message.empty() ? status.reason : status.message,
                     now);
}

void JobCore::settle(Time now, JobEffects& effects) {
  instances_.wake(now);
  instances_.forget_satisfied();
  if (instances_.take_news() || now >= next_round_) is_round_due_ = true;
  if (is_limited_ && may_launch()) is_round_due_ = true;
  if (is_round_due_) is_limited_ = false;
  if (instances_.take_kills_due()) kill_at_ = std::min(kill_at_, now);
  if (connected_) kill_stopping(now, effects);
}

void JobCore::kill_stopping(Time now, JobEffects& effects) {
  for (TaskId& task : instances_.retired_tasks(now, tuning_.kill_interval)) {
    ++counts_.kills;
    effects.now.emplace_back(KillCall{std::move(task)});
  }
  if (now < kill_at_) return;
  for (TaskId& task : instances_.tasks_to_kill()) {
    ++counts_.kills;
    effects.now.emplace_back(KillCall{std::move(task)});
  }
  kill_at_ = instances_.has_stopping() ? now + tuning_.kill_interval : time_never;
}

Time JobCore::deadline() const {
  if (instances_.is_loading()) return begun_;
  Time at = instances_.next_wake();
  if (!connected_) return at;
  if (!is_round_due_) at = std::min(at, next_round_);
  return std::min({at, kill_at_, instances_.next_retired()});
}

Metrics JobCore::metrics() const {
  const auto metric = [](std::string name, std::string help, Metric::Kind kind,
                         std::uint64_t value) {
    return Metric{std::move(name), std::move(help), kind, static_cast<double>(value)};
  };
  using Kind = Metric::Kind;
  return {
      metric("cluster_jobs_open", "Jobs that have not ended.", Kind::gauge,
             instances_.jobs().size()),
      metric("cluster_jobs_placed_total", "Tasks placed on agents.", Kind::counter, counts_.placed),
      metric("cluster_jobs_refused_total", "Placed tasks that were not launched.", Kind::counter,
             counts_.refused),
      metric("cluster_jobs_kills_total", "Kills sent.", Kind::counter, counts_.kills),
      metric("cluster_jobs_evictions_total", "Tasks ended to make room for others.", Kind::counter,
             room_maker_.evictions()),
      metric("cluster_jobs_offers_held", "Always 0: jobs are placed without offers.", Kind::gauge,
             0),
  };
}

}  // namespace cluster::jobs
