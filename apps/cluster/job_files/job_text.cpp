#include "job_files/job_text.hpp"

#include <fmt/format.h>

#include "text.hpp"

namespace cluster::app {

std::string progress_text(const JobRecord& job) {
  JobCount count = count_tasks(job);
  std::string text;
  if (job.spec.kind == JobKind::service) {
    text = fmt::format("{} of {} launched", count.launched, count_of(count.total, "instance"));
  } else {
    text = fmt::format("{} of {} succeeded", count.succeeded, count_of(count.total, "task"));
    if (count.launched > 0) text += fmt::format(", {} launched", count.launched);
  }
  if (count.waiting > 0) text += fmt::format(", {} waiting", count.waiting);
  if (count.failed > 0) text += fmt::format(", {} failed", count.failed);
  if (count.failures > 0) text += "; " + count_of(count.failures, "failure");
  if (count.losses > 0) {
    text += fmt::format("; {} {}", count.losses, count.losses == 1 ? "loss" : "losses");
  }
  return text;
}

std::optional<JobTask> failed_task_of(const JobRecord& job) {
  if (job.state == JobState::succeeded) return std::nullopt;
  // A task that was killed because the job had failed or was stopped.
  std::optional<JobTask> other;
  for (const auto& stage : job.tasks) {
    for (const JobTask& task : stage) {
      if (task.state == JobTask::State::failed) return task;
      if (!other && task.exit && task.exit != TaskExit{}) other = task;
    }
  }
  return other;
}

std::string without_countdown(std::string why) {
  for (auto in = why.find(" in "); in != std::string::npos; in = why.find(" in ", in + 1)) {
    const auto end = why.find_first_not_of("0123456789.", in + 4);
    if (end == std::string::npos || end == in + 4 || why.compare(end, 2, " s") != 0) continue;
    why.erase(in, end + 2 - in);
    break;
  }
  return why;
}

int exit_code_of(const JobRecord& job) {
  if (job.state == JobState::succeeded) return 0;
  const auto task = failed_task_of(job);
  if (!task || !task->exit || task->exit == TaskExit{}) return 1;
  return task->exit->signal != 0 ? 128 + task->exit->signal : task->exit->code;
}

}  // namespace cluster::app
