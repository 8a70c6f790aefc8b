#include "agentlib/health/task_policy.hpp"

#include <algorithm>

#include "base/task/check_label.hpp"
#include "base/task/task_ports.hpp"

namespace cluster::agentlib {

bool TaskPolicy::restarts_after(const TaskEnd& end, bool is_unhealthy,
                                std::uint32_t restarts) const {
  if (restarts >= restart.restarts_max || !end.exit) return false;
  if (end.reason == reason_evicted || end.reason == reason_fenced) return false;
  if (end.reason == reason_machine_restarted) return is_unhealthy;
  return is_unhealthy || restart.on_success || end.exit != TaskExit{} || !end.reason.empty();
}

Duration TaskPolicy::restart_delay(std::uint32_t restarts) const {
  Duration delay = std::max(restart.delay, Duration{});
  const Duration most = std::max(restart.delay_max, delay);
  for (std::uint32_t i = 1; i < restarts && delay > Duration{} && delay < most; ++i) delay *= 2;
  return std::min(delay, most);
}

TaskPolicy policy_of(const TaskSpec& spec) {
  TaskPolicy policy{.kill_grace = std::max(spec.kill_grace, Duration::zero()),
                    .restart = spec.settings.restart,
                    .time_max = spec.settings.time_max,
                    .checks = spec.settings.checks};
  const auto complete = [&](std::vector<HealthCheck>& checks) {
    for (HealthCheck& check : checks) {
      check.port = port_of(check, spec.settings.network, spec.resources);
    }
  };
  complete(policy.checks);
  for (const TaskContainer& container : spec.settings.containers) {
    if (container.checks.empty()) continue;
    complete(policy.container_checks[container.name] = container.checks);
  }
  if (const auto ports = spec.labels.find(served_ports_label); ports != spec.labels.end())
    policy.served_ports = ports->second;
  return policy;
}

std::string describe(const TaskEnd& end) {
  if (!end.message.empty() || !end.exit) return end.message;
  if (end.exit->signal != 0) return "died of signal " + std::to_string(end.exit->signal);
  return "exited with code " + std::to_string(end.exit->code);
}

std::string seconds_text(Duration duration) {
  const auto milliseconds = std::chrono::duration_cast<std::chrono::milliseconds>(duration).count();
  return milliseconds % 1000 == 0 ? std::to_string(milliseconds / 1000) + "s"
                                  : std::to_string(milliseconds) + "ms";
}

}  // namespace cluster::agentlib
