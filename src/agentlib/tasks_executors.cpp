// Tasks that executors run, and what their executors say.
#include <algorithm>
#include <map>
#include <utility>

#include "agentlib/container/plan.hpp"
#include "agentlib/executor/executor_tokens.hpp"
#include "agentlib/executor/variables.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/tasks.hpp"
#include "api/wire/spec_codec.hpp"

namespace cluster::agentlib {

namespace {

constexpr std::size_t update_id_max = 64;
constexpr std::size_t update_data_max = 1 << 20;

std::string problem_of(const wire::ExecutorUpdate& update) {
  if (update.id.empty() || update.id.size() > update_id_max) {
    return "the id of an update has 1 to " + std::to_string(update_id_max) + " bytes, not " +
           std::to_string(update.id.size());
  }
  if (update.status.state == TaskState::staging) {
    return "an executor cannot report that a task is staging; report \"starting\"";
  }
  if (update.status.data.size() > update_data_max) {
    return "the data of an update has " + std::to_string(update.status.data.size()) +
           " bytes; at most " + std::to_string(update_data_max) + " are allowed";
  }
  return rules::problem_of_scoped_id("the task's id", update.status.task.value());
}

Error unknown_executor(const TaskKey& key) {
  return {Errc::closed, "this agent runs no executor \"" + key.task.value() + "\" of framework \"" +
                            key.framework.value() + "\", or it has ended"};
}

}  // namespace

void Tasks::recover_executor(Task& task, const TaskSpec& spec) {
  if (is_terminal(task.row.status.state)) return;
  task.is_executor = spec.settings.is_executor;
  if (task.is_executor) executors_.add(task.row.key, task.row.spec);
  if (spec.settings.executor.empty()) return;
  Effects none;  // Its executor is not subscribed yet.
  // If the executor is not here either, the task ends with the first `on_time`.
  hand_over(Time::min(), task, spec, true, none);
}

void Tasks::hand_over(Time now, Task& task, const TaskSpec& spec, bool is_recovered,
                      Effects& effects) {
  task.executor = TaskId(spec.settings.executor);
  const TaskKey& key = task.row.key;
  executors_.run(now, {key.framework, task.executor}, key.task,
                 {.spec = task.row.spec,
                  .resources = spec.resources,
                  .was_sent = is_recovered,
                  .has_reported = !task.row.executor_update.empty()},
                 effects);
}

std::optional<AgentProblem> Tasks::problem_of_executor(const TaskKey& key,
                                                       const TaskSpec& spec) const {
  const std::string& id = spec.settings.executor;
  const auto found = tasks_.find({key.framework, TaskId(id)});
  if (id.empty() || found == tasks_.end()) return std::nullopt;
  const Task& executor = found->second;
  if (is_terminal(executor.row.status.state)) {
    return AgentProblem{.kind = "executor_ended",
                        .message = "its executor \"" + id + "\" has ended"};
  }
  if (executor.is_executor) return std::nullopt;
  return AgentProblem{.kind = "no_executor",
                      .message = "the task \"" + id + "\" is not an executor; set is_executor in " +
                                 "its settings"};
}

std::string Tasks::fill_variables(const TaskKey& key, TaskSpec& spec) const {
  if (!spec.settings.is_executor) return {};
  std::map<std::string, std::string> variables = variables_;
  variables["id"] = agent_.value();
  variables["sandbox"] =
      spec.settings.image.empty() ? sandbox_directory(directory_, key) : sandbox_in_image;
  auto& environment = spec.command.environment;
  // These two are removed first, because no task may refer to them.
  if (const auto secret = variables.extract("token_secret")) {
    environment[executor_token_variable] =
        make_executor_token(key, std::to_string(counters_.launched) + "/" + secret.mapped());
  }
  if (const auto relay = variables.extract("http_relay")) {
    variables["http"] = relay.mapped();
    environment["CLUSTER_AGENT_SCHEME"] = "http";
  }
  return replace_variables(environment, variables);
}

void Tasks::end_tasks_of(const Timestamp& at, const Task& task, bool restarts, Effects& effects,
                         Told& told) {
  if (!task.is_executor) return;
  const TaskStatus& status = task.row.status;
  const bool has_same_end = status.state == TaskState::killed || status.state == TaskState::lost ||
                            status.state == TaskState::dropped;
  ExecutorEnd end{.state = has_same_end ? status.state : TaskState::failed,
                  .reason = restarts || status.reason.empty() ? "executor_ended" : status.reason,
                  .message = "its executor \"" + status.task.value() + "\" has ended"};
  if (!status.message.empty()) end.message += ": " + status.message;
  abandon(at, executors_.on_ended(at.now, task.row.key, std::move(end), restarts, effects), effects,
          told);
}

void Tasks::abandon(const Timestamp& at, const std::vector<AbandonedTask>& abandoned,
                    Effects& effects, Told& told) {
  for (const auto& [key, how] : abandoned) {
    const auto found = tasks_.find(key);
    if (found == tasks_.end() || is_terminal(found->second.row.status.state)) continue;
    Task& task = found->second;
    task.row.status.reason = how.reason;
    task.row.status.message = how.message;
    finish(at, task, task.row.kill_requested ? TaskState::killed : how.state, effects, told);
  }
}

Result<void> Tasks::check_sender(const TaskKey& key) const {
  if (executors_.is_subscribed(key)) return {};
  const auto found = tasks_.find(key);
  if (found == tasks_.end() || !found->second.is_executor ||
      is_terminal(found->second.row.status.state)) {
    return unknown_executor(key);
  }
  return Error{Errc::permission, "the executor is not subscribed"};
}

Result<void> Tasks::subscribe(const Timestamp& at, ExecutorLinkId link,
                              const wire::SubscribeExecutor& request,
                              wire::ExecutorSubscribed greeting, Effects& effects, Told& told) {
  const TaskKey key{request.framework, request.executor};
  const auto found = tasks_.find(key);
  if (found == tasks_.end() || !found->second.is_executor || found->second.row.is_restarting ||
      is_terminal(found->second.row.status.state)) {
    return unknown_executor(key);
  }
  // The executor repeats updates whose confirmation it missed. For each task, those up to the last
  // stored one are old.
  std::map<TaskId, std::size_t> last_stored;
  for (std::size_t i = 0; i < request.updates.size(); ++i) {
    const wire::ExecutorUpdate& update = request.updates[i];
    if (std::string problem = problem_of(update); !problem.empty()) {
      return Error{Errc::invalid_argument, std::move(problem)};
    }
    const TaskRow* row = find({key.framework, update.status.task});
    if (row != nullptr && row->executor_update == update.id) last_stored[row->key.task] = i;
  }

  greeting.agent = agent_;
  for (const TaskId& id : executors_.subscribe(key, link, request, std::move(greeting), effects)) {
    Task& task = tasks_.at({key.framework, id});
    task.row.status.message = "killed before its executor got it";
    finish(at, task, TaskState::killed, effects, told);
  }
  for (std::size_t i = 0; i < request.updates.size(); ++i) {
    const wire::ExecutorUpdate& update = request.updates[i];
    const auto stored = last_stored.find(update.status.task);
    if (stored == last_stored.end() || i > stored->second) {
      take(at, key, update, effects, told);
    } else {
      executors_.send(key, wire::ExecutorUpdateStored{update.status.task, update.id}, effects);
    }
  }
  Task& executor = found->second;
  if (executor.row.kill_requested) {
    executors_.send(key, wire::ShutDownExecutor{executor.policy.kill_grace}, effects);
  }
  return {};
}

void Tasks::unsubscribe(const Timestamp& at, ExecutorLinkId link, Effects& effects, Told& told) {
  abandon(at, executors_.unsubscribe(at.now, link, effects), effects, told);
}

Result<void> Tasks::update(const Timestamp& at, const TaskKey& executor,
                           const wire::ExecutorUpdate& update, Effects& effects, Told& told) {
  if (auto checked = check_sender(executor); !checked) return checked;
  if (std::string problem = problem_of(update); !problem.empty()) {
    return Error{Errc::invalid_argument, std::move(problem)};
  }
  take(at, executor, update, effects, told);
  return {};
}

// Also confirms updates that change nothing, so that the executor does not repeat them: those of
// tasks that have ended, and repeated ones.
void Tasks::take(const Timestamp& at, const TaskKey& executor, const wire::ExecutorUpdate& update,
                 Effects& effects, Told& told) {
  const TaskStatus& said = update.status;
  const auto found = tasks_.find({executor.framework, said.task});
  if (found != tasks_.end() && found->second.executor == executor.task &&
      !is_terminal(found->second.row.status.state) &&
      found->second.row.executor_update != update.id) {
    Task& task = found->second;
    executors_.on_reported(executor, said.task);
    task.row.executor_update = update.id;
    TaskStatus& status = task.row.status;
    status.exit = said.exit;
    status.reason = said.reason;
    status.message = said.message;
    status.healthy = said.healthy;
    status.ready = said.ready;
    status.data = said.data;
    const bool is_interrupted = tasks_.at(executor).row.status.reason == reason_machine_restarted &&
                                !task.row.kill_requested;
    if (is_terminal(said.state) && is_interrupted) {
      status.exit.reset();
      status.reason = reason_machine_restarted;
      status.message = stopped_by_shutdown;
      end(at, task, TaskState::lost, effects, told);
    } else if (is_terminal(said.state)) {
      end(at, task, said.state, effects, told);
    } else {
      advance(at, task, task.row.kill_requested ? TaskState::killing : said.state, effects, told);
    }
  }
  executors_.send(executor, wire::ExecutorUpdateStored{said.task, update.id}, effects);
}

void Tasks::check_executors(const Timestamp& at, Effects& effects, Told& told) {
  const Executors::Due due = executors_.on_time(at.now, effects);
  abandon(at, due.abandoned, effects, told);
  for (const TaskKey& key : due.silent) {
    Task& executor = tasks_.at(key);
    if (executor.row.kill_requested || executor.destroy_at != time_never) continue;
    end_early(at, executor, reason_not_subscribed, "it did not subscribe with its agent in time",
              effects, told);
  }
}

TaskId Tasks::executor_of(const TaskKey& key) const {
  const auto found = tasks_.find(key);
  return found == tasks_.end() ? TaskId() : found->second.executor;
}

}  // namespace cluster::agentlib
