// The functions of `Tasks` that answer questions and change nothing.
#include <algorithm>

#include "agentlib/tasks.hpp"

namespace cluster::agentlib {

std::vector<wire::AgentTask> Tasks::known() const {
  std::vector<wire::AgentTask> all;
  all.reserve(tasks_.size());
  for (const auto& [key, task] : tasks_) {
    if (is_hosts(key) || !task.is_stored) continue;
    all.push_back({.framework = key.framework, .status = task.row.status});
  }
  return all;
}

std::vector<wire::AgentUpdate> Tasks::unacknowledged(bool hosts) const {
  std::vector<wire::AgentUpdate> all;
  for (const auto& [key, task] : tasks_) {
    if (is_hosts(key) != hosts || task.acknowledged >= task.row.status.sequence) continue;
    all.push_back({.framework = key.framework, .status = task.row.status});
  }
  return all;
}

std::vector<TaskStatus> Tasks::hosts_beyond(const std::vector<TaskRow>& rows) const {
  std::vector<TaskStatus> beyond;
  for (const auto& [key, task] : tasks_) {
    const bool is_known = std::any_of(rows.begin(), rows.end(),
                                      [&key = key](const TaskRow& row) { return row.key == key; });
    if (is_hosts(key) && !is_known) beyond.push_back(task.row.status);
  }
  return beyond;
}

std::vector<const TaskRow*> Tasks::open_rows() const {
  std::vector<const TaskRow*> all;
  for (const auto& [key, task] : tasks_) {
    if (!task.executor && !is_terminal(task.row.status.state)) all.push_back(&task.row);
  }
  return all;
}

const TaskRow* Tasks::find(const TaskKey& key) const {
  auto known = tasks_.find(key);
  return known == tasks_.end() ? nullptr : &known->second.row;
}

bool Tasks::has_untold() const {
  return std::any_of(tasks_.begin(), tasks_.end(),
                     [](const auto& item) { return !is_hosts(item.first); });
}

std::size_t Tasks::open() const {
  return static_cast<std::size_t>(std::count_if(tasks_.begin(), tasks_.end(), [](const auto& item) {
    return !is_terminal(item.second.row.status.state);
  }));
}

}  // namespace cluster::agentlib
