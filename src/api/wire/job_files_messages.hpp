// An agent holds the files of jobs' ended tasks until the leader releases them (ADR 0097).
//
//   JobFilesQuery  ------------->
//                  <-------------  JobFilesRelease  (unless it would be empty)
#pragma once

#include <vector>

#include "cluster/fields.hpp"
#include "cluster/task.hpp"
#include "cluster/types.hpp"

namespace cluster::wire {

// Names some of the tasks whose files the agent holds.
struct JobFilesQuery {
  std::vector<TaskId> outputs{};
  std::vector<TaskId> logs{};
  CLUSTER_FIELDS(outputs, logs)
  friend bool operator==(const JobFilesQuery&, const JobFilesQuery&) = default;
};

// The agent's own limits apply to the files of these tasks.
struct JobFilesRelease {
  std::vector<TaskId> tasks{};
  CLUSTER_FIELDS(tasks)
  friend bool operator==(const JobFilesRelease&, const JobFilesRelease&) = default;
};

}  // namespace cluster::wire
