// Identifies a task in the whole cluster.
#pragma once

#include <cstddef>
#include <functional>

#include "cluster/types.hpp"

namespace cluster {

struct TaskKey {
  FrameworkId framework;
  TaskId task;

  friend bool operator==(const TaskKey&, const TaskKey&) = default;
  friend auto operator<=>(const TaskKey& a, const TaskKey& b) {
    // Rows of one framework share the id's text, so this comparison does not read it.
    return a.framework == b.framework ? a.task <=> b.task : a.framework <=> b.framework;
  }
};

}  // namespace cluster

// Tasks of different frameworks rarely have the same id. Without `noexcept`, libstdc++ stores the
// hashes in a table instead of reading each neighbour's text again.
template <>
struct std::hash<cluster::TaskKey> {
  std::size_t operator()(const cluster::TaskKey& key) const {
    return std::hash<cluster::TaskId>{}(key.task);
  }
};
