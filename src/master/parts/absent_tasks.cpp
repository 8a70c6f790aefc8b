#include "master/parts/absent_tasks.hpp"

#include <algorithm>
#include <set>

#include "api/model/task_ends.hpp"
#include "master/parts/tasks.hpp"
#include "master/state/lifecycle.hpp"
#include "master/state/resumption.hpp"
#include "master/state/task_volumes.hpp"

namespace cluster::master {
namespace {

constexpr std::size_t lost_tasks_read_max = 2'000;

// A failure is not taken over, because the outage may have caused it, and it would use an attempt.
bool is_worth_resuming(const TaskStatus& status) {
  if (!is_terminal(status.state)) return status.state != TaskState::killing;
  return status.state == TaskState::finished ||
         (status.state == TaskState::lost && is_stopped_by_shutdown(status));
}

// The controller of its service may be giving such an instance other volumes right now.
bool has_own_volumes(const ClusterState& state, const TaskRecord& task) {
  const JobRecord* job = state.find(task.job->job);
  return job == nullptr || !volumes_of(job->spec, task.job->index).empty();
}

}  // namespace

void lose_tasks_if(Timestamp at, const Parts& parts, const AgentId& agent, const LossCause& cause,
                   const std::function<bool(const TaskRecord&)>& is_lost, Effects& effects) {
  const TasksOfAgent* its = parts.state.tasks_of(agent);
  if (its == nullptr || its->held.empty()) return;  // All have ended.
  for (const TaskKey& key : its->keys) {
    const TaskRecord& task = *parts.state.find(key);
    if (is_terminal(task.status.state) || !is_lost(task) || parts.tasks.is_ending(key)) continue;
    effects.propose(
        EndTask{.key = key,
                .status = {.task = key.task,
                           .state = TaskState::lost,
                           .sequence = task.status.sequence + registry::lost_sequence_step,
                           .reason = cause.reason,
                           .message = cause.message,
                           .at = at.wall},
                .steps = {}});
  }
}

void lose_unreported_tasks(Timestamp at, const Parts& parts,
                           const wire::RegisterAgentRequest& request, const LossCause& cause,
                           Effects& effects) {
  std::set<TaskKey> reported;
  for (const wire::AgentTask& task : request.tasks) {
    reported.insert({task.framework, task.status.task});
  }
  const auto is_unreported = [&](const TaskRecord& task) { return !reported.contains(task.key); };
  lose_tasks_if(at, parts, request.agent, cause, is_unreported, effects);
}

bool runs_only_strays(const ClusterState& state, const wire::RegisterAgentRequest& request) {
  bool runs_any = false;
  for (const wire::AgentTask& task : request.tasks) {
    if (is_terminal(task.status.state)) continue;
    const TaskRecord* record = state.find(TaskKey{task.framework, task.status.task});
    if (record != nullptr && !is_terminal(record->status.state)) return false;
    runs_any = true;
  }
  return runs_any;
}

bool has_resumable_task(const ClusterState& state, const AgentId& agent) {
  const TasksOfAgent* its = state.tasks_of(agent);
  return its != nullptr && std::ranges::any_of(its->keys, [&](const TaskKey& key) {
           return registry::is_resumable(state, *state.find(key));
         });
}

ResumeTasks tasks_to_resume(const Parts& parts, const wire::RegisterAgentRequest& request) {
  ResumeTasks command{.agent = request.agent, .tasks = {}};
  for (const wire::AgentTask& task : request.tasks) {
    if (task.framework != jobs_framework() || !is_worth_resuming(task.status)) continue;
    // Open tasks are included, because their loss may be in progress.
    const TaskRecord* record = parts.state.find(TaskKey{task.framework, task.status.task});
    if (record == nullptr || !record->job || has_own_volumes(parts.state, *record)) continue;
    command.tasks.push_back(task.status.task);
  }
  return command;
}

TaskId forget_replaced_tasks(const ClusterState& state, const TaskId& first, Effects& effects) {
  const std::set<TaskKey>& ended = state.ended_tasks();
  std::size_t read = 0;
  for (auto key = ended.lower_bound({jobs_framework(), first});
       key != ended.end() && key->framework == jobs_framework(); ++key) {
    if (++read > lost_tasks_read_max) return key->task;
    const TaskRecord& task = *state.find(*key);
    if (task.status.reason != reason_agent_lost || registry::is_resumable(state, task)) continue;
    effects.propose(AcknowledgeTask{*key});
  }
  return {};
}

}  // namespace cluster::master
