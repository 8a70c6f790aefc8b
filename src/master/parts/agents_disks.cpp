// Agents that answer, but whose disk hangs or has failed: they can neither start a task nor report
// its end.
#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "master/parts/absent_tasks.hpp"
#include "master/parts/agents.hpp"
#include "master/parts/tasks.hpp"
#include "master/state/task_volumes.hpp"

namespace cluster::master {
namespace {

constexpr const char* reason_agent_disk = "agent_disk";

bool is_exclusive(const VolumeMount& mount) {
  const bool outlives_task = mount.kind == VolumeKind::host || mount.kind == VolumeKind::persistent;
  return outlives_task && !mount.read_only && !mount.shared;
}

bool is_sole_writer(const ClusterState& state, const TaskRecord& task) {
  if (!task.details->volumes.empty()) return true;
  const JobRecord* job = task.job ? state.find(task.job->job) : nullptr;
  return job != nullptr &&
         std::ranges::any_of(job->spec.stages[task.job->stage].settings.volumes, is_exclusive);
}

// The agent cannot store its lease, so the fence stops these tasks, and nobody can report that.
void mark_writers_unready(Timestamp at, const Parts& parts, const AgentId& agent,
                          const std::string& why, std::map<TaskKey, TaskStatus>& reported) {
  const TasksOfAgent* its = parts.state.tasks_of(agent);
  if (its == nullptr) return;
  for (const TaskKey& key : its->keys) {
    const TaskRecord& task = *parts.state.find(key);
    if (!is_sole_writer(parts.state, task)) continue;
    TaskStatus status = parts.tasks.status_of(task);
    if (status.state != TaskState::running || status.ready == false) continue;
    reported.insert_or_assign(key, status);
    status.ready = false;
    status.message = why;
    parts.tasks.amend_status(at, key, std::move(status));
  }
}

}  // namespace

// The agent may have started a task without being able to say so, or may start it from its
// checkpoint later. So a task is given up only if it does no harm beside its replacement.
void Agents::check_disk(Timestamp at, const AgentId& id, Agent& link, Effects& effects) {
  if (!link.reconciled) return;
  const wire::AgentProblem* fault = link.health.disk_fault();
  events_.on_disk(id, at.wall, fault);
  if (fault == nullptr) {
    for (auto& [key, reported] : std::exchange(link.unready_for_disk, {}))
      parts_.tasks.amend_status(at, key, std::move(reported));
    return;
  }
  const AgentRecord* record = parts_.state.find(id);
  if (record != nullptr && record->fence_after > Duration::zero())
    mark_writers_unready(at, parts_, id, fault->message, link.unready_for_disk);
  const auto is_lost = [&](const TaskRecord& task) {
    if (is_sole_writer(parts_.state, task)) return false;
    if (task.kill_requested) return true;
    const TaskState state = parts_.tasks.status_of(task).state;
    return (state == TaskState::staging || state == TaskState::starting) &&
           registry::unreachable_max_of(parts_.state, task) == Duration::zero();
  };
  lose_tasks_if(at, parts_, id, {reason_agent_disk, fault->message}, is_lost, effects);
}

std::size_t Agents::disk_fault_count() const {
  return static_cast<std::size_t>(std::ranges::count_if(
      agents_, [](const auto& one) { return one.second.health.disk_fault() != nullptr; }));
}

}  // namespace cluster::master
