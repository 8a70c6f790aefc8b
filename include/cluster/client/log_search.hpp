// The records of `TaskApi::search_logs`, which searches the output of many
// tasks.
//
//   auto search = client.task_api().search_logs({.name = "web", .pattern = "timeout"});
//   while (auto batch = search.next().get().value()) {
//     for (const TaskLogLine& line : batch->lines) std::cout << line.text << '\n';
//   }
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/client/tasks.hpp"
#include "cluster/fields.hpp"
#include "cluster/types.hpp"

namespace cluster {

struct LogSearchOptions {
  // A service, job, schedule or task. Default: all tasks of the client's project, or of all
  // projects.
  std::string name{};
  std::string pattern{};  // A regular expression in RE2's syntax. Default: all lines.
  bool ignore_case = false;
  WallTime since{};  // Omits what was written earlier.
  WallTime until{};  // Omits what was written later. It cannot be combined with `follow`.
  // Begins with this many of the latest matching lines, of all tasks together. At most 100,000.
  std::optional<std::uint32_t> tail{};
  // Continues with new lines and new tasks, until the task or job has ended or the service is
  // removed.
  bool follow = false;
  bool standard_output = true;
  bool standard_error = true;
  std::string container{};  // One of the tasks' containers. Default: their own command.
  CLUSTER_FIELDS(name, pattern, ignore_case, since, until, tail, follow, standard_output,
                 standard_error, container)
};

struct TaskLogLine {
  WallTime at{};  // When it was written, to 0.1 s by the agent's clock. 0: it is no longer known.
  std::string task{};
  std::string framework{};
  std::string agent{};
  bool standard_error = false;
  std::string text{};  // It has no newline. Bytes that are not UTF-8 are replaced by U+FFFD.
  CLUSTER_FIELDS(at, task, framework, agent, standard_error, text)
};

struct LogBatch {
  std::vector<TaskLogLine> lines{};     // The oldest first.
  std::vector<SkippedAgent> skipped{};  // Each outage is reported once.
  std::vector<std::string> warnings{};  // They name other output that is missing.
  bool is_caught_up = false;            // The output that existed at the start has been searched.
  CLUSTER_FIELDS(lines, skipped, warnings, is_caught_up)
};

}  // namespace cluster
