#include "sim/tasks/history_rules.hpp"

#include "api/model/task_ends.hpp"
#include "master/state/event_rules.hpp"

namespace cluster::sim {

std::string HistoryRules::problem_of(const std::vector<ClusterEvent>& events,
                                     const ClusterState& state) {
  using Kind = ClusterEvent::Kind;
  const std::uint64_t late_failures = count_late_failures(events, state);
  expected_["task_failed"] += late_failures;
  bool has_news = late_failures > 0;
  const auto expect = [&](const char* kind) {
    ++expected_[kind];
    has_news = true;
  };
  for (const ClusterEvent& event : events) {
    if (event.kind == Kind::task_launched) launched_.insert(event.task);
    if (event.kind == Kind::agent_lost) expect("agent_unreachable");
    if (event.kind != Kind::task_ended) continue;
    const TaskRecord* task = registry::find_latest_task(state, event.task);
    if (task == nullptr) continue;
    const TaskStatus& end = task->status;
    const bool needs_cause = launched_.erase(event.task) > 0;
    if (end.state == TaskState::killed) {
      if (needs_cause && end.reason.empty())
        return end.task.value() + " was killed without a cause";
    } else if (end.state == TaskState::lost) {
      expect("task_lost");
    } else if (end.state != TaskState::finished) {
      expect("task_failed");
    }
  }
  return has_news ? problem_of_counts(state) : "";
}

// A lost task may turn out to have failed when its agent returns. It then gets another reason.
std::uint64_t HistoryRules::count_late_failures(const std::vector<ClusterEvent>& events,
                                                const ClusterState& state) {
  using Kind = ClusterEvent::Kind;
  const auto has_own_reason = [&](const TaskKey& key) {
    const TaskRecord* task = registry::find_latest_task(state, key);
    return task != nullptr && task->status.reason != reason_agent_lost;
  };
  std::uint64_t count = 0;
  for (const ClusterEvent& event : events) {
    if (event.kind == Kind::task_launched) unexplained_.erase(event.task);
    if (event.kind == Kind::task_ended && !has_own_reason(event.task))
      unexplained_.insert(event.task);
    if (event.kind == Kind::audit_recorded) count += std::erase_if(unexplained_, has_own_reason);
  }
  return count;
}

std::string HistoryRules::problem_of_counts(const ClusterState& state) {
  const std::size_t kept = RegistryLimits().events_kept;
  if (state.events().size() > kept) return "the event history exceeds its size";
  may_have_evicted_ |= state.events().size() > kept / 2;
  if (may_have_evicted_) return {};
  std::map<std::string, std::uint64_t> counted;
  for (const auto& [key, row] : state.events()) counted[row.first.kind] += row.count;
  counted["agent_unreachable"] += counted["agent_removed"];
  counted["task_failed"] += counted["task_preempted"];
  for (const auto& [kind, times] : expected_) {
    if (counted[kind] == times) continue;
    return "the event history counts " + kind + " " + std::to_string(counted[kind]) +
           " times, but it happened " + std::to_string(times) + " times";
  }
  return {};
}

}  // namespace cluster::sim
