#include "master/controllers/trouble/readiness_events.hpp"

#include <utility>

#include "master/history/trouble.hpp"
#include "master/state/event_rules.hpp"

namespace cluster::trouble {

void ReadinessEvents::on_applied(const std::vector<ClusterEvent>& events) {
  for (const ClusterEvent& event : events) {
    if (event.kind != ClusterEvent::Kind::task_ended) continue;
    reported_.erase(event.task);
    unready_.erase(event.task);
  }
}

void ReadinessEvents::on_report(const TaskKey& key, const TaskStatus& status) {
  if (!status.ready) return;
  const bool is_first = reported_.insert(key).second;
  // A task with a reason is being restarted or stopped, which has an event of its own.
  if (status.state != TaskState::running || !status.reason.empty()) return;
  if (*status.ready) {
    const auto known = unready_.extract(key);
    if (known && known.mapped().has_failed) add(key, status, known.mapped());
    return;
  }
  const bool fails = names_failed_check(status);
  Unready& task = unready_.try_emplace(key, Unready{.is_starting = !fails}).first->second;
  if (!fails || std::exchange(task.has_failed, true)) return;
  // Agents repeat their latest reports to a new leader.
  const TaskRecord* record = is_first ? context_.state.find(key) : nullptr;
  if (record == nullptr || !may_have_event(context_.state, *record, task_unready))
    add(key, status, task);
}

void ReadinessEvents::add(const TaskKey& key, const TaskStatus& status, const Unready& unready) {
  const ClusterState& state = context_.state;
  const TaskRecord* task = state.find(key);
  if (task == nullptr || task->kill_requested) return;
  EventFacts& event = pending_.emplace_back(registry::event_about(state, *task, status));
  event.kind = *status.ready ? task_ready : task_unready;
  if (*status.ready) event.message = "its readiness checks pass";
  if (unready.is_starting) event.reason = reason_starting;
  context_.keys.wake(master::own_key);
}

void ReadinessEvents::reconcile(const std::string& key, const master::ControllerTurn&) {
  constexpr std::size_t batch_max = 100;
  RecordEvents batch;
  for (; !pending_.empty() && batch.events.size() < batch_max; pending_.pop_front())
    batch.events.push_back(std::move(pending_.front()));
  if (!batch.events.empty()) context_.commit(key, std::move(batch));
}

}  // namespace cluster::trouble
