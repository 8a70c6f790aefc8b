// The class with which a task runs on its machine (docs/operations/classes.md).
#pragma once

#include "cluster/task.hpp"
#include "cluster/usage.hpp"

namespace cluster {

// The job scheduler sets this label to "batch" or "best-effort". Frameworks may set it too, because
// it can only lower a task's class.
inline constexpr const char* task_class_label = "cluster.class";

// Never returns `standard`. Only the tasks of an agent's host program have the class as a setting.
inline TaskClass class_of(const TaskSpec& task) {
  if (is_revocable(task.resources)) return TaskClass::best_effort;
  if (task.settings.task_class != TaskClass::standard) return task.settings.task_class;
  const auto label = task.labels.find(task_class_label);
  if (label == task.labels.end()) return TaskClass::production;
  if (label->second == word_of(TaskClass::best_effort)) return TaskClass::best_effort;
  return label->second == word_of(TaskClass::batch) ? TaskClass::batch : TaskClass::production;
}

}  // namespace cluster
