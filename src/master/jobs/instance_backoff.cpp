// Decides how long an instance waits after its task has ended or its launch was refused.
#include <algorithm>

#include "master/jobs/instances.hpp"

namespace cluster::jobs {
namespace {

constexpr Duration quick_run_max = std::chrono::seconds(10);
constexpr Duration rest_first = std::chrono::milliseconds(200);
constexpr Duration rest_max = std::chrono::seconds(10);
constexpr Duration retry_delay_limit = std::chrono::hours(1);  // Without a `retry_delay_max`.

Duration rest_of(std::uint32_t ends_in_a_row) {
  if (ends_in_a_row == 0) return Duration::zero();
  Duration pause = rest_first;
  for (std::uint32_t i = 1; i < ends_in_a_row && pause < rest_max; ++i) pause *= 2;
  return std::min(pause, rest_max);
}

// The first loss in a row causes no pause: a task that died with its agent did nothing wrong.
Duration rest_after_loss(std::uint32_t losses_in_a_row) {
  return rest_of(std::max(losses_in_a_row, 1u) - 1);
}

// The pause before a failed task is tried again, if its stage says how long.
Duration retry_delay_of(const TaskSettings& settings, std::uint32_t failures) {
  const Duration most =
      settings.retry_delay_max > Duration::zero() ? settings.retry_delay_max : retry_delay_limit;
  Duration pause = settings.retry_delay;
  for (std::uint32_t i = 1; i < failures && pause < most; ++i) pause *= 2;
  return std::min(pause, most);
}

}  // namespace

// Adds the end that the registry shows to the instance's failures or losses in a row. A new leader
// does not know these: it counts every earlier end that was not a loss as a quick failure, which at
// worst delays the instance once by ten seconds.
Duration JobInstances::rest_after(Instance& instance, const JobTask& task,
                                  const TaskSettings& settings, bool loading) const {
  bool quick = true;
  const auto record = registry_.tasks().find(TaskKey{jobs_framework(), task.task});
  const bool is_known = record != registry_.tasks().end();
  if (is_known) {
    quick = task.ended_at - record->second.launched_at < quick_run_max;
    const TaskStatus& status = record->second.status;
    if (status.state == TaskState::dropped) {
      instance.refusal = status.message.empty() ? status.reason : status.message;
      instance.avoided = record->second.agent;
    }
  }
  const bool has_delay = settings.retry_delay > Duration::zero() && task.failures > 0;
  const bool lost = loading ? !task.exit && task.losses > 0 : task.losses > instance.losses;
  if (loading) {
    const std::uint32_t ends = task.attempt - std::min(task.attempt, task.losses);
    instance.quick_failures = quick ? ends : 0;
    if (lost) return Duration::zero();
    return has_delay ? retry_delay_of(settings, task.failures) : rest_of(instance.quick_failures);
  }
  if (lost) {
    instance.quick_losses = quick ? instance.quick_losses + 1 : 0;
    return rest_after_loss(instance.quick_losses);
  }
  instance.quick_losses = 0;
  instance.quick_failures = quick ? instance.quick_failures + 1 : 0;
  instance.avoided = quick && is_known ? record->second.agent : AgentId();
  return has_delay ? retry_delay_of(settings, task.failures) : rest_of(instance.quick_failures);
}

void JobInstances::refused(const TaskId& task, bool is_loss, const std::string& why, Time now) {
  const auto at = launching_.find(task);
  if (at == launching_.end()) return;
  const InstanceRef ref = at->second;
  const auto book = find(ref.job);
  leave(ref, book->second);
  Instance& instance = book->second.stages[ref.stage].instances.at(ref.index);
  --instance.attempt;
  ++instance.refusals;
  instance.refusal = why;
  if (!book->second.active || !instance.is_wanted) return;
  rest(ref, book->second, is_loss ? rest_after_loss(instance.refusals) : rest_of(instance.refusals),
       now);
}

}  // namespace cluster::jobs
