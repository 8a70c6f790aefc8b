// Health checks, restarts in place and time limits.
#include <algorithm>
#include <utility>

#include "agentlib/tasks.hpp"

namespace cluster::agentlib {

namespace {

constexpr Duration eviction_grace_max = std::chrono::seconds(5);

}  // namespace

void Tasks::on_image_check(const TaskKey& key, const HealthCheck& check) {
  if (const auto known = tasks_.find(key); known != tasks_.end())
    known->second.policy.image_check = check;
}

// The task's process runs.
void Tasks::watch(const Timestamp& at, Task& task) {
  if (!task.policy.checks.empty() || !task.policy.container_checks.empty() ||
      task.policy.image_check || !task.policy.served_ports.empty()) {
    task.checks.emplace(task.policy.checks, at.now, task.row.status);
    if (task.policy.image_check)
      task.checks->add_of_image(*task.policy.image_check, at.now, task.row.status);
    if (!task.policy.served_ports.empty())
      task.checks->add_of_listeners(task.policy.served_ports, at.now, task.row.status);
    for (const auto& [container, checks] : task.policy.container_checks) {
      task.checks->add(container, checks, at.now, task.row.status);
    }
  }
  expect(task);
  if (task.policy.time_max <= Duration{}) return;
  // The limit is for the whole task: restarts do not extend it.
  if (task.row.started_at == WallTime{}) task.row.started_at = at.wall;
  const Duration age = std::max<Duration>(at.wall - task.row.started_at, Duration{});
  task.limit_at = at.now + std::max(task.policy.time_max - age, Duration{});
  expect(task);
}

void Tasks::unwatch(Task& task, Effects& effects) {
  if (!task.checks) return;
  for (const std::uint64_t number : task.checks->running()) {
    effects.now.push_back(AbandonCheck{.key = task.row.key, .number = number});
  }
  task.checks.reset();
}

void Tasks::end_early(const Timestamp& at, Task& task, const char* reason, std::string message,
                      Effects& effects, Told& told) {
  unwatch(task, effects);
  task.limit_at = time_never;
  TaskStatus& status = task.row.status;
  status.reason = reason;
  status.message = std::move(message);
  if (task.row.is_restarting) {
    const bool is_lost = status.reason == reason_machine_restarted;
    return finish(at, task, is_lost ? TaskState::lost : TaskState::failed, effects, told);
  }
  task.destroy_at = at.now + task.policy.kill_grace;
  expect(task);
  advance(at, task, status.state, effects, told);
  effects.then.push_back(Terminate{.key = task.row.key});
}

void Tasks::evict(const Timestamp& at, const TaskKey& key, std::string why, Effects& effects,
                  Told& told, bool is_urgent, const char* reason) {
  const auto known = tasks_.find(key);
  if (known == tasks_.end()) return;
  Task& task = known->second;
  const TaskStatus& status = task.row.status;
  if (is_terminal(status.state) || task.row.kill_requested || is_ended_early(status)) return;
  end_early(at, task, reason, std::move(why), effects, told);
  if (!is_urgent) return;
  task.destroy_at = std::min(task.destroy_at, at.now + eviction_grace_max);
  expect(task);
}

void Tasks::on_oom_kills(const Timestamp& at, const TaskKey& key, std::uint32_t count,
                         Effects& effects, Told& told) {
  const auto known = tasks_.find(key);
  if (known == tasks_.end() || count == 0) return;
  TaskStatus& status = known->second.row.status;
  if (is_terminal(status.state)) return;
  status.oom_kills += count;
  advance(at, known->second, status.state, effects, told);
}

void Tasks::shut_down(const Timestamp& at, Effects& effects, Told& told) {
  for (auto& [key, task] : tasks_) {
    TaskStatus& status = task.row.status;
    if (is_terminal(status.state) || task.row.kill_requested || is_ended_early(status)) continue;
    status.ready = false;  // Clients go to other instances during the grace period.
    if (task.executor) {
      advance(at, task, status.state, effects, told);  // It ends with its executor.
    } else {
      end_early(at, task, reason_machine_restarted, stopped_by_shutdown, effects, told);
    }
  }
}

void Tasks::await_restart(const Timestamp& at, Task& task, const TaskEnd& end, bool is_counted,
                          Effects& effects, Told& told) {
  if (is_counted) task.row.restarts += 1;
  task.row.is_restarting = true;
  task.destroy_at = time_never;
  const Duration delay =
      is_counted ? task.policy.restart_delay(task.row.restarts) : Duration::zero();
  task.restart_at = at.now + delay;
  expect(task);
  TaskStatus& status = task.row.status;
  const std::string why = status.reason == reason_unhealthy ? status.message : describe(end);
  status.reason = reason_restarting;
  status.message = why;
  if (is_counted) {
    status.message += "; restart " + std::to_string(task.row.restarts) + " of " +
                      std::to_string(task.policy.restart.restarts_max) + " in " +
                      seconds_text(delay);
  }
  status.healthy.reset();
  if (status.ready) status.ready = false;
  advance(at, task, status.state, effects, told);
}

void Tasks::restart(Task& task, Effects& effects) {
  task.restart_at = time_never;
  task.row.is_restarting = false;
  effects.changes.push_back(PutTask{.row = task.row});
  effects.then.push_back(Launch{.key = task.row.key,
                                .spec = task.row.spec,
                                .ends_with_agent = task.row.ends_with_agent,
                                .restarts = std::max(task.row.restarts, 1u)});
}

void Tasks::check(const Timestamp& at, Task& task, Effects& effects, Told& told) {
  HealthChecks::Due due = task.checks->on_time(at.now);
  expect(task);
  for (const std::uint64_t number : due.abandon) {
    effects.now.push_back(AbandonCheck{.key = task.row.key, .number = number});
  }
  for (HealthChecks::Probe& probe : due.begin) {
    effects.now.push_back(BeginCheck{.key = task.row.key,
                                     .number = probe.number,
                                     .check = std::move(probe.check),
                                     .container = std::move(probe.container)});
  }
  judge(at, task, effects, told);
}

void Tasks::on_checked(const Timestamp& at, const TaskKey& key, std::uint64_t number,
                       const std::string& problem, Effects& effects, Told& told) {
  const auto known = tasks_.find(key);
  if (known == tasks_.end() || !known->second.checks) return;
  known->second.checks->on_result(at.now, number, problem);
  expect(known->second);
  judge(at, known->second, effects, told);
}

void Tasks::on_check_queued(const Timestamp& at, const TaskKey& key, std::uint64_t number,
                            bool is_waiting) {
  const auto known = tasks_.find(key);
  if (known == tasks_.end() || !known->second.checks) return;
  known->second.checks->on_queued(at.now, number, is_waiting);
  expect(known->second);
}

void Tasks::judge(const Timestamp& at, Task& task, Effects& effects, Told& told) {
  TaskStatus& status = task.row.status;
  for (std::string& container : task.checks->take_failed_containers()) {
    effects.now.push_back(RestartContainer{task.row.key, std::move(container)});
  }
  HealthChecks& checks = *task.checks;
  const auto healthy = checks.healthy();
  const auto ready = checks.ready();
  // While a task is not ready, its status has the reason.
  const bool is_explained = ready != false || checks.problem().empty() ||
                            (!status.message.empty() && !checks.has_news(at.now));
  if (status.healthy == healthy && status.ready == ready && is_explained) return;
  status.healthy = healthy;
  status.ready = ready;
  if (healthy == false) {
    return end_early(at, task, reason_unhealthy, checks.problem(), effects, told);
  }
  status.message = ready == false ? checks.problem() : "";
  checks.on_told(at.now);
  advance(at, task, status.state, effects, told);
}

}  // namespace cluster::agentlib
