#include "client/applications/rollout_tasks.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "api/model/image_volumes.hpp"
#include "base/reasons/reasons.hpp"
#include "client/tasks/output_text.hpp"

namespace cluster::calls {
namespace {

// The first retries are quick, and may find another agent or a port that was just released.
constexpr int refused_launches_max = 3;
constexpr std::uint32_t failure_log_lines = 20;
constexpr std::size_t failure_log_size_max = 64 << 10;

}  // namespace

bool is_unready_task(const TaskInfo& task) {
  return task.state == TaskState::running && task.ready == false;
}

// Agents give this reason only after the check's `failures_max`.
bool is_unhealthy_task(const TaskInfo& task) {
  return is_unready_task(task) && task.detail.values.contains("check");
}

bool is_unlaunchable(const std::vector<TaskInfo>& tasks) {
  std::map<std::uint32_t, int> refusals;
  for (const TaskInfo& task : tasks) {
    if (task.reason != reasons::launch_failed.name || parse_image_volumes(task.message)) continue;
    if (++refusals[task.index] == refused_launches_max) return !has_started_task(tasks);
  }
  return false;
}

bool has_started_task(const std::vector<TaskInfo>& tasks) {
  return std::ranges::any_of(tasks, [](const TaskInfo& task) {
    return task.state == TaskState::running || task.exit.has_value();
  });
}

const TaskInfo* last_ended(const std::vector<TaskInfo>& tasks) {
  const auto rank = [](const TaskInfo& task) {
    return std::pair(task.state != TaskState::finished, task.updated_at);
  };
  const TaskInfo* last = nullptr;
  for (const TaskInfo& task : tasks) {
    if (task.state != TaskState::finished && task.state != TaskState::failed) continue;
    if (parse_image_volumes(task.message)) continue;  // The masters add them.
    if (last == nullptr || rank(task) > rank(*last)) last = &task;
  }
  return last;
}

std::string cause_suffix(const TaskInfo& task) {
  return task.message.empty() ? "" : "; " + task.message;
}

Bytes last_output(const Client& client, const TaskInfo& task) {
  std::string log;
  auto events = client.task_api().logs(
      task.id, {.tail = failure_log_lines, .container = failed_container(task)});
  for (auto event = events.next().get(); event && *event && log.size() < failure_log_size_max;
       event = events.next().get()) {
    log += (*event)->data.view();
  }
  return Bytes(std::move(log));
}

}  // namespace cluster::calls
