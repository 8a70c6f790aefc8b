// One stage of a task's launch, with its time: "image", "sandbox", "start".
#pragma once

#include <string>

#include "cluster/fields.hpp"
#include "cluster/types.hpp"

namespace cluster::wire {

struct TaskSpan {
  std::string name;  // docs/operations/operating.md explains the names.
  WallTime begins{};
  WallTime ends{};

  CLUSTER_FIELDS(name, begins, ends)
  friend bool operator==(const TaskSpan&, const TaskSpan&) = default;
};

}  // namespace cluster::wire
