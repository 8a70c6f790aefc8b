// The records of `JobApi::failures`, which says how tasks have failed.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/client/tasks.hpp"
#include "cluster/fields.hpp"

namespace cluster {

struct FailureOptions {
  std::uint32_t tasks_max = 3;  // At most 100.
  std::uint32_t lines = 10;     // For each stream, at most 1000. With 0, no agent is asked.
  CLUSTER_FIELDS(tasks_max, lines)
};

// A failed attempt with its last lines, or those of the container that has ended it. Long lines are
// cut, and bytes that are not UTF-8 are replaced by U+FFFD.
struct FailedTask {
  TaskInfo task{};
  std::vector<std::string> standard_output{};
  std::vector<std::string> standard_error{};
  std::string problem{};  // Says why lines are missing. Empty: none are.
  CLUSTER_FIELDS(task, standard_output, standard_error, problem)
};

}  // namespace cluster
