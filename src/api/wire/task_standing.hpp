// On whose account the tasks of a job run, and how important they are:
// docs/operations/quotas-and-priorities.md.
#pragma once

#include <cstdint>
#include <string>

#include "cluster/fields.hpp"

namespace cluster::wire {

struct TaskStanding {
  std::string role{};        // "*" is everybody's. Empty: it is not known.
  std::string task_class{};  // The word in job files. Empty: the job names none.
  std::uint32_t priority = 0;
  CLUSTER_FIELDS(role, task_class, priority)
  friend bool operator==(const TaskStanding&, const TaskStanding&) = default;
};

}  // namespace cluster::wire
