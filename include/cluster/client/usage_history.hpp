// The records of `MonitoringApi::usage_history`. Agents keep what their tasks have
// used: the last two hours in steps of 10 seconds, and the last week in steps of 5 minutes.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/client/tasks.hpp"
#include "cluster/fields.hpp"
#include "cluster/types.hpp"

namespace cluster {

struct UsageHistoryOptions {
  // A service, job or schedule. Default: all tasks of the client's project, or of all projects.
  std::string job{};
  std::string agent{};  // Default: all agents.
  WallTime since{};     // Default: an hour before `until`.
  WallTime until{};     // Default: now.
  // It is rounded up to a multiple of the stored steps. Default: one that gives about 360 points.
  Duration step{};
  CLUSTER_FIELDS(job, agent, since, until, step)
};

// Amounts are sums over all tasks, averaged over one step. Peaks are those of a single task.
struct UsagePoint {
  WallTime at{};  // The beginning of the step.
  double tasks = 0;
  double cpus = 0;
  double cpus_reserved = 0;
  std::uint64_t memory_bytes = 0;
  std::uint64_t memory_reserved_bytes = 0;
  double task_cpus_peak = 0;
  std::uint64_t task_memory_peak_bytes = 0;  // It includes tasks that ended between two samples.
  CLUSTER_FIELDS(at, tasks, cpus, cpus_reserved, memory_bytes, memory_reserved_bytes,
                 task_cpus_peak, task_memory_peak_bytes)
  friend bool operator==(const UsagePoint&, const UsagePoint&) = default;
};

struct UsageHistory {
  Duration step{};
  std::vector<UsagePoint>
      points{};  // The oldest first. Steps without tasks or samples are omitted.
  std::vector<SkippedAgent> skipped{};
  CLUSTER_FIELDS(step, points, skipped)
};

}  // namespace cluster
