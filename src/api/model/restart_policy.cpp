#include "api/model/restart_policy.hpp"

#include <algorithm>

namespace cluster {
namespace {

bool limits_restarts(const JobSpec& job) {
  if (job.kind != JobKind::service || job.stages.empty()) return false;
  const TaskSettings& settings = job.stages.front().settings;
  return settings.restart_when != RestartCondition::always || settings.restart_limit > 0;
}

}  // namespace

JobTask::State effective_state(const JobSpec& job, const JobTask& task) {
  using State = JobTask::State;
  if (task.state != State::waiting || !task.exit || !limits_restarts(job)) return task.state;
  const TaskSettings& settings = job.stages.front().settings;
  const bool is_success = task.exit == TaskExit{};
  const bool is_always = settings.restart_when == RestartCondition::always;
  // Successes show only in the number of attempts, of which restored masters skip this many.
  constexpr std::uint32_t counted_attempts_max = 1000;
  const std::uint32_t exits = is_always && task.attempt <= counted_attempts_max
                                  ? task.attempt - std::min(task.attempt, task.losses)
                                  : task.failures;
  const bool is_over = settings.restart_when == RestartCondition::never ||
                       (is_success && !is_always) ||
                       (settings.restart_limit > 0 && exits > settings.restart_limit);
  return !is_over ? State::waiting : is_success ? State::succeeded : State::failed;
}

bool awaits_launch(const JobSpec& job, const JobTask& task) {
  return is_wanted(task) && effective_state(job, task) == JobTask::State::waiting;
}

void classify_end(const JobSpec& job, TaskStatus& end) {
  constexpr int terminate_signal = 15;
  if (!limits_restarts(job) || end.state == TaskState::finished) return;
  if (end.state != TaskState::failed || end.reason == "evicted" || end.reason == "machine_memory") {
    end.exit.reset();
    // A kill counts as a failure, but stopping an agent must not use up restarts.
    if (end.reason == "killed_on_agent" && job.stages.front().settings.restart_limit > 0)
      end.state = TaskState::lost;
  } else if (end.exit == TaskExit{}) {
    // The program has exited cleanly when it was stopped, for example as unhealthy.
    end.exit = TaskExit{.signal = terminate_signal};
  }
}

}  // namespace cluster
