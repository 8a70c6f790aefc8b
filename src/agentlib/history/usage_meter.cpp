#include "agentlib/history/usage_meter.hpp"

#include <algorithm>
#include <cmath>
#include <set>
#include <utility>

#include "api/model/job.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/check.hpp"

namespace cluster::agentlib {

UsageMeter::UsageMeter(const std::vector<OpenTask>& recovered) {
  for (const OpenTask& task : recovered) find_or_add(task).counted.reset();
}

UsageFrame UsageMeter::on_sample(const UsageSample& sample) {
  CLUSTER_CHECK(sample.elapsed >= Duration(), "time does not run backwards");
  const auto elapsed = static_cast<std::uint64_t>(
      std::chrono::ceil<std::chrono::milliseconds>(sample.elapsed).count());
  UsageFrame frame{.at = sample.at, .observed_ms = elapsed};
  std::set<TaskKey> ended;
  for (const UsageSample::Ended& end : sample.ended) {
    Task& task = find_or_add(end.task);
    frame.jobs[task.owner].add(advance(task, end.totals, elapsed));
    task.counted = Duration();  // It may restart in place.
    ended.insert(end.task.key);
  }
  std::map<TaskKey, Task> open;
  for (const OpenTask& one : sample.open) {
    const Task& task = find_or_add(one);
    frame.jobs[task.owner].add({.task_ms = elapsed,
                                .cpu_reserved_us = task.millicpus * elapsed,
                                .memory_reserved_kib_ms = task.memory_kib * elapsed});
    open.insert(tasks_.extract(one.key));
  }
  tasks_ = std::move(open);
  for (const TaskUsage& usage : sample.usage) {
    const auto task = tasks_.find({usage.framework, usage.task});
    if (task == tasks_.end()) continue;
    // After a restart it is not known which of the two processes was measured.
    const Duration cpu =
        ended.contains(task->first) ? Duration() : usage.cpu_user + usage.cpu_system;
    UsageSums sums =
        advance(task->second, {.memory_peak_bytes = usage.memory_bytes, .cpu_time = cpu}, elapsed);
    sums.memory_kib_ms = sums.memory_peak_kib * elapsed;
    frame.jobs[task->second.owner].add(sums);
  }
  return frame;
}

UsageMeter::Task& UsageMeter::find_or_add(const OpenTask& open) {
  const auto [entry, is_new] = tasks_.try_emplace(open.key);
  Task& task = entry->second;
  if (!is_new) return task;
  const auto spec = wire::decode_task_spec(open.spec.view());
  if (!spec) return task;
  if (spec->job && open.key.framework == jobs_framework())
    task.owner = {spec->job->job.value(), spec->job_role};
  task.millicpus =
      static_cast<std::uint64_t>(std::llround(spec->resources.cpus().to_double() * 1000));
  task.memory_kib =
      static_cast<std::uint64_t>(std::llround(spec->resources.mem().to_double() * 1024));
  return task;
}

UsageSums UsageMeter::advance(Task& task, const TaskTotals& now, std::uint64_t elapsed_ms) {
  const Duration before = task.counted.value_or(now.cpu_time);
  task.counted = std::max(before, now.cpu_time);
  const auto cpu_us =
      static_cast<std::uint64_t>((*task.counted - before) / std::chrono::microseconds(1));
  // The kernel counts in ticks, so the rate within less than a second would be too high.
  return {.cpu_us = cpu_us,
          .millicpus_peak = cpu_us / std::max<std::uint64_t>(elapsed_ms, 1000),
          .memory_peak_kib = now.memory_peak_bytes / 1024};
}

}  // namespace cluster::agentlib
