#include "agentlib/tasks.hpp"

#include <algorithm>
#include <utility>

#include "agentlib/restart_rule.hpp"
#include "api/model/task_digests.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/check.hpp"

namespace cluster::agentlib {

namespace {

TaskState end_state(const TaskEnd& end, const TaskRow& row) {
  if (row.kill_requested) return TaskState::killed;
  if (row.status.reason == reason_machine_restarted) return TaskState::lost;
  if (is_ended_early(row.status)) return TaskState::failed;
  if (end.reason == reason_fenced) return TaskState::lost;
  // Nobody knows how it ended.
  if (end.reason == "supervisor_died" || end.reason == reason_machine_restarted) {
    return TaskState::lost;
  }
  const bool has_no_scope = end.reason == problem_shutdown || end.reason == problem_scope;
  if (has_no_scope && row.restarts > 0) return TaskState::lost;
  // A task that ran before was not dropped, even if it could not be restarted.
  if (is_of_agent(end.reason)) return row.restarts == 0 ? TaskState::dropped : TaskState::failed;
  if (end.reason.empty() && end.exit == TaskExit{}) return TaskState::finished;
  return TaskState::failed;
}

}  // namespace

bool is_of_agent(std::string_view reason) {
  return reason == "disk" || reason == "supervisor" || reason == "memory" || reason == "agent" ||
         reason == "no_secret" || reason == wire::dropped_source || reason == problem_scope ||
         reason == problem_shutdown;
}

bool is_safe(const TaskKey& key) {
  return (is_hosts(key) || rules::is_framework_id(key.framework.value())) &&
         rules::is_scoped_id(key.task.value());
}

Tasks::Tasks(AgentId agent, std::vector<AgentFeature> features, std::vector<TaskRow> recovered,
             std::string directory)
    : agent_(std::move(agent)), features_(std::move(features)), directory_(std::move(directory)) {
  for (TaskRow& row : recovered) {
    TaskKey key = row.key;
    Task task{.row = std::move(row)};
    // A spec that was accepted once can be decoded again. If not, our disk has damaged it: the task
    // gets no grace period and no restart.
    const auto spec = wire::decode_task_spec(task.row.spec.view());
    if (spec) task.policy = policy_of(*spec);
    // It should have ended with its agent.
    if (task.row.ends_with_agent) task.policy.restart.restarts_max = 0;
    if (task.row.is_restarting) task.restart_at = Time::min();
    Task& known = tasks_.emplace(std::move(key), std::move(task)).first->second;
    expect(known);
    if (spec) recover_executor(known, *spec);
  }
}

void Tasks::on(const Timestamp& at, const wire::RunTask& run, Effects& effects, Told& told) {
  TaskKey key{run.framework, run.task};
  if (auto known = tasks_.find(key); known != tasks_.end()) {
    // A restarted agent has lost them, and may need them to restart the task.
    if (!run.secrets.empty()) effects.now.push_back(GiveSecrets{key, run.secrets});
    told.push_back({.framework = key.framework, .status = known->second.row.status});
    return;
  }
  if (!is_safe(key) || is_hosts(key)) {
    return refuse(at, run,
                  "its id or its framework's is too long, or has characters that may not be in one",
                  effects, told);
  }
  auto spec = wire::decode_task_spec(run.spec.view());
  if (!spec) return refuse(at, run, spec.error().context, effects, told);
  if (std::string problem = wire::problem_of(*spec); !problem.empty()) {
    return refuse(at, run, std::move(problem), effects, told);
  }
  // The master checks this too, but the machine may have changed since.
  if (std::string lacks = unmet_need(needs_of(spec->settings), features_); !lacks.empty()) {
    return drop(at, run, {.kind = "unsupported", .message = "this agent cannot run it: " + lacks},
                told);
  }
  if (auto problem = problem_of_executor(key, *spec)) return drop(at, run, *problem, told);
  if (!run.secrets.empty()) effects.now.push_back(GiveSecrets{key, run.secrets});
  const auto submitted = spec->command.environment;
  if (std::string problem = fill_variables(key, *spec); !problem.empty()) {
    return drop(at, run, {.kind = "unsupported", .message = std::move(problem)}, told);
  }
  const bool is_same = spec->command.environment == submitted;
  add(at, key, *spec, is_same ? run.spec : wire::encode(*spec), false, effects, told);
}

Result<void> Tasks::launch(const Timestamp& at, const TaskSpec& spec, bool ends_with_agent,
                           Effects& effects, Told& told) {
  const TaskKey key = hosts_key(spec.id);
  if (tasks_.contains(key)) {
    return Error{Errc::already_exists,
                 "a task \"" + spec.id.value() + "\" runs, or its end has not been told yet"};
  }
  if (std::string problem = wire::problem_of(spec); !problem.empty()) {
    return Error{Errc::invalid_argument, std::move(problem)};
  }
  if (std::string lacks = unmet_need(needs_of(spec.settings), features_); !lacks.empty()) {
    return Error{Errc::unsupported, "this agent cannot run it: " + lacks};
  }
  if (auto problem = problem_of_executor(key, spec)) {
    return Error{Errc::invalid_argument, std::move(problem->message)};
  }
  if (!spec.settings.secrets.empty()) {
    return Error{Errc::invalid_argument,
                 "secrets come from masters, which do not know this task; set its environment"};
  }
  TaskSpec filled = spec;
  if (std::string problem = fill_variables(key, filled); !problem.empty()) {
    return Error{Errc::invalid_argument, std::move(problem)};
  }
  add(at, key, filled, wire::encode(filled), ends_with_agent, effects, told);
  return {};
}

void Tasks::add(const Timestamp& at, const TaskKey& key, const TaskSpec& spec, Bytes encoded,
                bool ends_with_agent, Effects& effects, Told& told) {
  Task task{.row = {.key = key,
                    .spec = encoded,
                    .status = {.task = key.task, .agent = agent_},
                    .ends_with_agent = ends_with_agent},
            .policy = policy_of(spec)};
  Task& added = tasks_.emplace(key, std::move(task)).first->second;
  const TaskId executor(spec.settings.executor);
  if (executor && !executors_.is_subscribed({key.framework, executor})) {
    added.row.status.message = "waits for its executor \"" + executor.value() + "\"";
  }
  advance(at, added, TaskState::starting, effects, told);
  ++counters_.launched;
  if (executor) return hand_over(at.now, added, spec, false, effects);
  added.is_executor = spec.settings.is_executor;
  if (added.is_executor) executors_.add(key, encoded);
  effects.then.push_back(
      Launch{.key = key, .spec = std::move(encoded), .ends_with_agent = ends_with_agent});
}

void Tasks::refuse(const Timestamp& at, const wire::RunTask& run, std::string why, Effects& effects,
                   Told& told) {
  TaskKey key{run.framework, run.task};
  TaskRow row{.key = key,
              .spec = run.spec,
              .status = {.task = key.task,
                         .state = TaskState::error,
                         .sequence = 1,
                         .reason = "invalid_task",
                         .message = std::move(why),
                         .agent = agent_,
                         .at = at.wall}};
  told.push_back({.framework = key.framework, .status = row.status});
  ++counters_.ended;
  ++counters_.failed;
  // An id that can't be part of a path can't be a key of the checkpoint either. The answer is the
  // same whenever the master asks, so it need not be stored.
  if (!is_safe(key)) return;
  effects.changes.push_back(PutTask{.row = row});
  tasks_.emplace(std::move(key), Task{.row = std::move(row)});
}

void Tasks::drop(const Timestamp& at, const wire::RunTask& run, const AgentProblem& why,
                 Told& told) {
  const TaskKey key{run.framework, run.task};
  const TaskRow row{.key = key,
                    .status = {.task = key.task,
                               .state = TaskState::dropped,
                               .sequence = 1,
                               .reason = why.kind,
                               .message = why.message,
                               .agent = agent_,
                               .at = at.wall}};
  told.push_back({.framework = key.framework, .status = row.status});
  tasks_.emplace(key, Task{.row = row, .is_stored = false});
}

void Tasks::on(const Timestamp& at, const wire::KillAgentTask& request, Effects& effects,
               Told& told) {
  TaskKey key{request.framework, request.task};
  auto known = tasks_.find(key);
  if (known == tasks_.end()) {
    told.push_back({.framework = key.framework,
                    .status = {.task = key.task,
                               .state = TaskState::killed,
                               .sequence = 1,
                               .reason = "unknown_task",
                               .message = "the agent does not know this task",
                               .agent = agent_,
                               .at = at.wall}});
    return;
  }
  Task& task = known->second;
  if (is_terminal(task.row.status.state) || task.row.kill_requested) {
    told.push_back({.framework = key.framework, .status = task.row.status});
    return;
  }
  if (request.evicted.empty()) return kill(at, task, effects, told);
  if (!is_ended_early(task.row.status)) {
    end_early(at, task, reason_evicted, request.evicted, effects, told);
  }
}

void Tasks::kill(const Timestamp& at, const TaskId& id, std::optional<Duration> grace,
                 Effects& effects, Told& told) {
  const auto known = tasks_.find(hosts_key(id));
  if (known == tasks_.end() || is_terminal(known->second.row.status.state)) return;
  Task& task = known->second;
  if (grace) task.policy.kill_grace = std::max(*grace, Duration::zero());
  if (!task.row.kill_requested || task.executor) return kill(at, task, effects, told);
  // A repeated kill may shorten the grace period.
  task.destroy_at = std::min(task.destroy_at, at.now + task.policy.kill_grace);
  expect(task);
}

void Tasks::kill(const Timestamp& at, Task& task, Effects& effects, Told& told) {
  task.row.kill_requested = true;
  unwatch(task, effects);
  task.limit_at = time_never;
  if (task.row.is_restarting) {
    task.row.status.reason.clear();
    task.row.status.message = "killed while it waited for its restart";
    return finish(at, task, TaskState::killed, effects, told);
  }
  const TaskKey& key = task.row.key;
  const Duration grace = task.policy.kill_grace;
  if (task.executor) {
    if (executors_.kill({key.framework, task.executor}, key.task, grace, effects)) {
      return advance(at, task, TaskState::killing, effects, told);
    }
    task.row.status.message = "killed before its executor got it";
    return finish(at, task, TaskState::killed, effects, told);
  }
  task.destroy_at = at.now + grace;
  expect(task);
  advance(at, task, TaskState::killing, effects, told);
  // A subscribed executor ends its tasks and then itself.
  if (executors_.send(key, wire::ShutDownExecutor{grace}, effects)) return;
  effects.then.push_back(Terminate{.key = key});
}

void Tasks::kill_all(const Timestamp& at, Whose whose, Effects& effects, Told& told) {
  for (auto& [key, task] : tasks_) {
    if (whose == Whose::masters && is_hosts(key)) continue;
    if (is_terminal(task.row.status.state) || task.row.kill_requested) continue;
    kill(at, task, effects, told);
  }
}

void Tasks::resume_kills(Time now, Effects& effects) {
  for (auto& [key, task] : tasks_) {
    // The reasons of an executor's tasks are the executor's.
    const bool is_ending =
        task.row.kill_requested || (!task.executor && is_ended_early(task.row.status));
    if (!is_ending || task.row.is_restarting || is_terminal(task.row.status.state)) continue;
    if (task.executor) {
      executors_.kill({key.framework, task.executor}, key.task, task.policy.kill_grace, effects);
      continue;
    }
    task.destroy_at = now + task.policy.kill_grace;
    expect(task);
    // An executor subscribes again, and is then told to end.
    if (task.is_executor && task.row.kill_requested) continue;
    effects.then.push_back(Terminate{.key = key});
  }
}

void Tasks::on(const wire::AgentUpdateAck& ack, Effects& effects) {
  TaskKey key{ack.framework, ack.task};
  auto known = tasks_.find(key);
  if (known == tasks_.end()) return;
  Task& task = known->second;
  task.acknowledged = std::max(task.acknowledged, ack.sequence);
  if (!is_terminal(task.row.status.state) || task.acknowledged < task.row.status.sequence) return;
  effects.changes.push_back(RemoveTask{.key = key});
  effects.then.push_back(Forget{.key = key});
  tasks_.erase(known);
}

void Tasks::on_started(const Timestamp& at, const TaskKey& key, Effects& effects, Told& told) {
  auto known = tasks_.find(key);
  if (known == tasks_.end()) return;
  Task& task = known->second;
  TaskStatus& status = task.row.status;
  if (task.is_executor && !is_terminal(status.state)) {
    executors_.on_started(at.now, key, effects);
  }
  if (is_terminal(status.state) || task.row.kill_requested || is_ended_early(status)) return;
  const bool is_known = status.state == TaskState::running && status.reason != reason_restarting;
  watch(at, task);
  if (is_known) return;  // A restarted agent hears again that its tasks run.
  note_run_start(task.row, task.policy, at.wall);
  status.reason.clear();
  status.message = task.row.restarts == 0
                       ? ""
                       : "restarted, restart " + std::to_string(task.row.restarts) + " of " +
                             std::to_string(task.policy.restart.restarts_max);
  if (task.checks) status.ready = task.checks->ready();
  advance(at, task, TaskState::running, effects, told);
}

void Tasks::on_extra_ports(const TaskKey& key, const std::string& ports) {
  const auto known = tasks_.find(key);
  if (known == tasks_.end() || is_terminal(known->second.row.status.state)) return;
  known->second.row.status.data = Bytes(ByteView(ports));
}

void Tasks::on_images(const TaskKey& key, const std::string& digests) {
  const auto known = tasks_.find(key);
  if (known == tasks_.end() || is_terminal(known->second.row.status.state)) return;
  known->second.row.status.digests = Bytes(ByteView(digests));
}

void Tasks::on_progress(const Timestamp& at, const TaskKey& key, const std::string& message,
                        Effects& effects, Told& told) {
  const auto known = tasks_.find(key);
  if (known == tasks_.end() || known->second.row.status.state != TaskState::starting) return;
  known->second.row.status.message = message;
  advance(at, known->second, TaskState::starting, effects, told);
}

void Tasks::on_ended(const Timestamp& at, const TaskKey& key, const TaskEnd& end, Effects& effects,
                     Told& told) {
  auto known = tasks_.find(key);
  if (known == tasks_.end()) return;
  Task& task = known->second;
  TaskStatus& status = task.row.status;
  if (is_terminal(status.state) || task.row.is_restarting) return;
  unwatch(task, effects);
  if (end.totals) {
    const TaskTotals before = status.totals.value_or(TaskTotals());
    status.totals = TaskTotals{std::max(before.memory_peak_bytes, end.totals->memory_peak_bytes),
                               before.cpu_time + end.totals->cpu_time};
  }
  const bool is_unhealthy = status.reason == reason_unhealthy;
  const bool may_restart = !task.row.kill_requested && (is_unhealthy || !is_ended_early(status));
  const bool has_new_files = may_restart && !is_unhealthy && end.reason == reason_new_files;
  if (has_new_files ||
      (may_restart && task.policy.restarts_after(end, is_unhealthy, task.row.restarts) &&
       rule_allows_restart(task.row, task.policy, end, at.wall))) {
    await_restart(at, task, end, !has_new_files, effects, told);
    return end_tasks_of(at, task, true, effects, told);
  }
  const TaskState state = end_state(end, task.row);
  if (state != TaskState::lost) status.exit = end.exit;  // Nobody must take it for a result.
  // A later kill does not hide these causes: they tell that the task's gang was not at fault.
  const bool is_interrupted =
      status.reason == reason_evicted || status.reason == reason_machine_restarted;
  if ((task.row.kill_requested && !is_interrupted) || !is_ended_early(status)) {
    status.reason = end.reason;
    status.message = describe(end);
  }
  status.data = state == TaskState::finished ? Bytes(ByteView(end.data)) : Bytes();
  if (state == TaskState::finished && end.outputs_digest != 0) {
    TaskDigests digests = decode_task_digests(status.digests.view());
    digests.outputs = end.outputs_digest;
    status.digests = Bytes(encode(digests));
  }
  Timestamp ended = at;
  if (end.at != WallTime{}) ended.wall = std::min(std::max(end.at, status.at), at.wall);
  finish(ended, task, state, effects, told);
}

void Tasks::finish(const Timestamp& at, Task& task, TaskState state, Effects& effects, Told& told) {
  task.row.status.healthy.reset();
  task.row.status.ready.reset();
  end(at, task, state, effects, told);
}

void Tasks::end(const Timestamp& at, Task& task, TaskState state, Effects& effects, Told& told) {
  task.row.is_restarting = false;
  task.destroy_at = task.restart_at = task.limit_at = time_never;
  advance(at, task, state, effects, told);
  ++counters_.ended;
  if (state == TaskState::failed || state == TaskState::lost || state == TaskState::dropped) {
    ++counters_.failed;
  }
  const TaskKey& key = task.row.key;
  if (task.executor) executors_.forget({key.framework, task.executor}, key.task, effects);
  end_tasks_of(at, task, false, effects, told);
}

void Tasks::on_time(const Timestamp& at, Effects& effects, Told& told) {
  for (const TaskKey& key : timers_.take(at.now)) {
    const auto known = tasks_.find(key);
    if (known == tasks_.end()) continue;
    Task& task = known->second;
    if (task.destroy_at <= at.now) {
      task.destroy_at = time_never;
      effects.then.push_back(Destroy{.key = key});
    }
    if (task.limit_at <= at.now) {
      end_early(at, task, reason_time_limit,
                "it ran longer than its limit of " + seconds_text(task.policy.time_max), effects,
                told);
    }
    if (task.restart_at <= at.now) {
      if (task.row.restarts > task.policy.restart.restarts_max) {
        kill(at, task, effects, told);
      } else {
        if (task.is_executor) abandon(at, executors_.settle(key, effects), effects, told);
        restart(task, effects);
      }
    }
    if (task.checks && task.checks->deadline() <= at.now) check(at, task, effects, told);
    expect(task);
  }
  check_executors(at, effects, told);
}

void Tasks::advance(const Timestamp& at, Task& task, TaskState state, Effects& effects,
                    Told& told) {
  TaskStatus& status = task.row.status;
  CLUSTER_CHECK(!is_terminal(status.state), "an ended task has no further status",
                task.row.key.task);
  status.state = state;
  status.sequence += 1;
  status.at = at.wall;
  effects.changes.push_back(PutTask{.row = task.row});
  told.push_back({.framework = task.row.key.framework, .status = status});
}

Time Tasks::due_of(const Task& task) {
  const Time earliest = std::min({task.destroy_at, task.restart_at, task.limit_at});
  return task.checks ? std::min(earliest, task.checks->deadline()) : earliest;
}

Time Tasks::deadline() const {
  const Time next = timers_.next([this](const TaskKey& key) {
    const auto known = tasks_.find(key);
    return known == tasks_.end() ? time_never : due_of(known->second);
  });
  return std::min(executors_.deadline(), next);
}

}  // namespace cluster::agentlib
