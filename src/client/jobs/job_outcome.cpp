#include "client/jobs/job_outcome.hpp"

#include <fmt/format.h>

#include <map>

#include "api/model/job_task_ids.hpp"
#include "base/reasons/reasons.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {

std::optional<JobTask> failed_task_of(const JobRecord& job) {
  if (job.state == JobState::succeeded) return std::nullopt;
  // A task that was killed because the job had failed or was stopped.
  std::optional<JobTask> other;
  std::optional<JobTask> left_out;  // It had failed before the last retry.
  for (const auto& stage : job.tasks) {
    for (const JobTask& task : stage) {
      if (task.state == JobTask::State::failed && is_wanted(task)) return task;
      if (task.state == JobTask::State::failed && !left_out) left_out = task;
      if (!other && task.exit && task.exit != TaskExit{}) other = task;
    }
  }
  return left_out ? left_out : other;
}

int exit_code_of(const JobRecord& job) {
  if (job.state == JobState::succeeded) return 0;
  const auto task = failed_task_of(job);
  if (!task || !task->exit || task->exit == TaskExit{}) return 1;
  return task->exit->signal != 0 ? 128 + task->exit->signal : task->exit->code;
}

void add_outcome(JobInfo& info, const JobRecord& job, const std::vector<wire::TaskRow>& history,
                 JobOptions options) {
  constexpr std::size_t failures_listed_max = 100;
  std::map<TaskId, const TaskStatus*> ends;
  for (const wire::TaskRow& row : history) ends[row.key.task] = &row.status;
  const auto failure_of = [&](const JobTask& task) {
    JobFailure failure{.task = task.task.value(), .attempts = task.attempt, .exit = task.exit};
    if (const auto end = ends.find(task.task); end != ends.end()) {
      failure.reason = end->second->reason;
      failure.message = end->second->message;
      failure.detail = end->second->detail();
    }
    if (const auto ref = parse_task_id(job.spec, failure.task))
      failure.input = input_of(job.spec.stages[ref->stage], ref->index);
    return failure;
  };
  for (const JobTasks& tasks : job.tasks) {
    tasks.for_each_run([&](std::size_t, std::size_t count, const JobTask& task) {
      if (task.state != JobTask::State::failed) return;
      for (; count > 0 && (options.tasks || info.failed_tasks.size() < failures_listed_max);
           --count) {
        info.failed_tasks.push_back(failure_of(task));
      }
    });
  }
  if (!is_terminal(job.state)) return;
  info.exit_code = exit_code_of(job);
  const auto task = failed_task_of(job);
  if (!task) return;
  info.cause = failure_of(*task);
  if (info.cause->reason == "launch_failed" && !task->exit) {
    const TypedReason& why = info.cause->detail;
    // These are the codes of shells.
    info.exit_code =
        why == reasons::program_not_found || why == reasons::file_not_found ? 127 : 126;
  }
}

}  // namespace cluster::calls

namespace cluster {

std::string progress_text(const JobInfo& job) {
  const JobCount& count = job.counts;
  std::string text;
  if (job.kind == JobKind::service) {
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
  if (job.is_held) text += "; held";
  return text;
}

}  // namespace cluster
