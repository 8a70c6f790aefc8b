// Sums up the usage of an agent's tasks for the leader. Small changes are left out, because
// thousands of agents report. Pure.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "api/model/task_key.hpp"
#include "api/wire/load_report.hpp"
#include "cluster/usage.hpp"

namespace cluster::agentlib {

class LoadReporter {
 public:
  // `idle` is the estimate for the tasks in `lenders`, which are among `all`. The result differs
  // from the last one only if the leader should be told.
  const wire::LoadReport& update(Time now, const std::vector<TaskUsage>& all,
                                 const std::vector<TaskUsage>& lenders, Resources idle);

 private:
  void measure(Time now, const std::vector<TaskUsage>&);

  wire::LoadReport report_;
  std::optional<Time> measured_at_;
  std::map<TaskKey, Duration> cpu_times_;  // As of `measured_at_`.
};

// Returns the sum of the tasks' `cpus` and `mem`.
Resources requested_by(const std::vector<TaskUsage>&);

}  // namespace cluster::agentlib
