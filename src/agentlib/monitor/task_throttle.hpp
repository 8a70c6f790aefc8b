// Applies a verdict to the cgroups of best-effort tasks. A throttled task gets a twentieth of a
// CPU, so it stays responsive but hardly grows. On cgroup v2, they also share a `memory.high`.
//
// It blocks while the kernel reclaims memory, and only one thread may use it at a time.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "agentlib/monitor/eviction.hpp"

namespace cluster::agentlib {

class TaskThrottle {
 public:
  explicit TaskThrottle(std::string agent_directory) : directory_(std::move(agent_directory)) {}
  TaskThrottle(const TaskThrottle&) = delete;
  ~TaskThrottle();  // Releases all tasks, because they outlive the agent.

  // Also releases the tasks that a killed agent has left throttled.
  void apply(const std::vector<TaskUsage>& best_effort, const Eviction::Verdict&);

 private:
  void set_throttled(const TaskKey&, bool is_throttled);

  const std::string directory_;
  std::map<TaskKey, bool> is_throttled_;
  std::string root_;  // This cgroup contains the tasks; empty: none is known.
};

}  // namespace cluster::agentlib
