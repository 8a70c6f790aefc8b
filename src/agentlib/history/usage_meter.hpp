// Turns measurements of tasks into the usage of their jobs since the previous one. It does no IO.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "agentlib/history/usage_frame.hpp"
#include "agentlib/monitor/usage_reader.hpp"
#include "cluster/task.hpp"
#include "cluster/usage.hpp"

namespace cluster::agentlib {

struct UsageSample {
  struct Ended {
    OpenTask task;
    TaskTotals totals;
  };
  WallTime at{};
  Duration elapsed{};  // Since the previous sample.
  std::vector<OpenTask> open{};
  std::vector<TaskUsage> usage{};
  std::vector<Ended> ended{};  // These processes have ended since the previous sample.
};

class UsageMeter {
 public:
  // `recovered` ran before the agent started. Their CPU time up to the first sample is not counted.
  explicit UsageMeter(const std::vector<OpenTask>& recovered);

  UsageFrame on_sample(const UsageSample&);

 private:
  struct Task {
    JobOwner owner{};
    std::uint64_t millicpus = 0;
    std::uint64_t memory_kib = 0;
    std::optional<Duration> counted = Duration();  // Its CPU time in earlier samples.
  };
  Task& find_or_add(const OpenTask&);
  static UsageSums advance(Task&, const TaskTotals&, std::uint64_t elapsed_ms);

  std::map<TaskKey, Task> tasks_;
};

}  // namespace cluster::agentlib
