// How the process launcher keeps its systemd scope, and what it does when systemd stops it.
#include <fcntl.h>

#include <algorithm>
#include <utility>

#include "agentlib/health/task_policy.hpp"
#include "agentlib/process/process_launcher.hpp"

namespace cluster::agentlib {
namespace {

constexpr std::chrono::seconds scope_retry_pause{4};
// How long a shutdown waits for the masters to acknowledge the ends of the tasks.
constexpr std::chrono::seconds shutdown_report_max{5};

}  // namespace

void ProcessLauncher::look_at_scope() {
  if (!options_.scope) return;
  const TaskScope::State state = options_.scope->update();
  const std::optional<AgentProblem> before = scope_problem_;
  if (state != TaskScope::State::held) loop_.unwatch(std::exchange(scope_watch_, 0));
  if (state == TaskScope::State::released) hold_scope();
  if (state == TaskScope::State::stopping) finish_shutdown();
  if (!scope_problem_ && scope_watch_ == 0) {
    const int file = ::fcntl(options_.scope->notifications(), F_DUPFD_CLOEXEC, 0);
    if (file >= 0) scope_watch_ = loop_.watch(file);
  }
  // Before `start` there is nobody to report to.
  if (scope_problem_ != before && current_ != 0) look_at_ = {};
}

// The holder was killed, or an operator has stopped the scope without shutting the machine down.
void ProcessLauncher::hold_scope() {
  if (scope_problem_ && OutputLimiter::Clock::now() < scope_retry_at_) return;
  const auto held = options_.scope->hold();
  scope_retry_at_ = OutputLimiter::Clock::now() + scope_retry_pause;
  if (held) return scope_problem_.reset();
  if (scope_problem_) return;
  scope_problem_ = AgentProblem{.kind = problem_scope,
                                .message = "its tasks have no scope: " + held.error().context,
                                .blocks_launches = true};
}

// The agent's core ends the tasks when it gets the problem, and has them forgotten once the masters
// know. Then systemd may go on to stop the agent and the network.
void ProcessLauncher::finish_shutdown() {
  const auto now = OutputLimiter::Clock::now();
  const bool has_tasks = std::ranges::any_of(
      runs_, [](const auto& entry) { return entry.second.phase != Phase::ended; });
  if (has_tasks || !scope_problem_) shutdown_deadline_ = now + shutdown_report_max;
  scope_problem_ =
      AgentProblem{.kind = problem_shutdown,
                   .message = "its machine is shutting down, or the scope of its tasks was stopped",
                   .blocks_launches = true};
  if (!runs_.empty() && now < shutdown_deadline_) return;
  server_.end();
  options_.scope->release();
  scope_retry_at_ = now + scope_retry_pause;
}

}  // namespace cluster::agentlib
