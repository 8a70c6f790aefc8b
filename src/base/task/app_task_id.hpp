// The ids under which clients of Marathon and Mesos see the tasks of apps.
#pragma once

#include <cstddef>
#include <string>

#include "cluster/types.hpp"

namespace cluster {

// Marathon's clients take everything before the last dot for the app, so the task "web.3.main.0.1"
// of a service is shown as "web.3-main-0-1".
inline std::string app_task_id(const TaskId& task) {
  std::string id = task.value();
  for (int part = 0; part < 3; ++part) {
    if (const std::size_t dot = id.rfind('.'); dot != std::string::npos) id[dot] = '-';
  }
  return id;
}

// True if `id` names the task in either form.
inline bool is_id_of_app_task(const std::string& id, const TaskId& task) {
  return id.size() == task.value().size() && (id == task.value() || id == app_task_id(task));
}

}  // namespace cluster
