// Reads from a task's spec how to keep it alive: kill policy, restarts, time limit and health
// checks. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "agentlib/model.hpp"
#include "api/model/task_ends.hpp"
#include "cluster/task.hpp"

namespace cluster::agentlib {

// Reasons that the agent gives in a status before the task's process has ended.
inline constexpr const char* reason_unhealthy = "unhealthy";
inline constexpr const char* reason_time_limit = "time_limit";
inline constexpr const char* reason_restarting = "restarting";
inline constexpr const char* reason_evicted = "evicted";
inline constexpr const char* reason_disk_quota = "disk_quota";
inline constexpr const char* reason_not_subscribed = "executor_timeout";
inline constexpr const char* reason_machine_restarted = "machine_restarted";  // Launchers, too.

// Kinds of problems that a launcher reports: systemd gives its tasks no scope, or is stopping it.
inline constexpr const char* problem_scope = "scope";
inline constexpr const char* problem_shutdown = "shutdown";

// A launcher's reason for an end: the task gets new configuration files, and starts again.
inline constexpr const char* reason_new_files = "new_files";

// Returns true if the agent ends the task for a reason of its own, which is in the status already.
inline bool is_ended_early(const TaskStatus& status) {
  return status.reason == reason_unhealthy || status.reason == reason_time_limit ||
         status.reason == reason_evicted || status.reason == reason_not_subscribed ||
         status.reason == reason_machine_restarted || status.reason == reason_disk_quota;
}

// A look at a task's listeners is a TCP check whose only command is the list of ports. Each problem
// other than these two describes a listener on loopback.
inline bool is_of_listeners(const HealthCheck& check) {
  return check.kind == CheckKind::tcp && check.port == 0 && !check.command.empty();
}
inline constexpr const char* listener_missing = "a port has no listener";
inline constexpr const char* listeners_unknown = "the listeners are unknown";

struct TaskPolicy {
  Duration kill_grace{};
  RestartPolicy restart{};
  Duration time_max{};                // 0: no limit.
  std::vector<HealthCheck> checks{};  // With the ports that they use.
  std::map<std::string, std::vector<HealthCheck>> container_checks{};  // By containers.
  std::optional<HealthCheck> image_check{};                            // The launcher reports it.
  std::string served_ports{};                                          // See `served_ports_label`.

  // `restarts` counts those that were made before this end.
  bool restarts_after(const TaskEnd& end, bool is_unhealthy, std::uint32_t restarts) const;
  Duration restart_delay(
      std::uint32_t restarts) const;  // Before the restart of this number: 1, 2 ...
};

TaskPolicy policy_of(const TaskSpec& spec);

std::string describe(const TaskEnd& end);     // "exited with code 1"
std::string seconds_text(Duration duration);  // "30s", "250ms"

}  // namespace cluster::agentlib
