#include "agentlib/monitor/unused_resources.hpp"

#include <algorithm>
#include <cmath>

namespace cluster::agentlib {

namespace {

constexpr double margin = 1.25;  // Tasks may need this much more than they ever did.
constexpr double bytes_in_mem_unit = 1 << 20;
constexpr double cpu_step = 0.1;
constexpr double mem_step = 64;
// A shorter sample would make a moment's work the peak of the whole window.
constexpr Duration peak_sample_min = std::chrono::seconds(4);

// Negative if the task has used more than it was given, which it takes from the others' idle part.
double unused_part(Scalar given, double peak, bool is_old_enough) {
  if (peak > given.to_double()) return given.to_double() - peak;
  return is_old_enough ? std::max(given.to_double() - margin * peak, 0.0) : 0;
}

Scalar rounded_down(double amount, double step) {
  return Scalar::from_double(std::floor(std::max(amount, 0.0) / step + 1e-6) * step);
}

}  // namespace

Resources UnusedResources::estimate(const std::vector<TaskUsage>& tasks) {
  std::map<TaskKey, Task> now;
  double cpus = 0;
  double mem = 0;
  for (const TaskUsage& usage : tasks) {
    const TaskKey key{usage.framework, usage.task};
    const Duration cpu = usage.cpu_user + usage.cpu_system;
    const auto known = tasks_.find(key);
    // Less processor time than before means another run of the task.
    const bool is_new = known == tasks_.end() || cpu < known->second.cpu;
    Task task = is_new ? Task{.since = usage.at, .at = usage.at, .cpu = cpu, .half_began = usage.at}
                       : known->second;
    if (usage.at - task.half_began >= window / 2) {
      task.half_before = std::exchange(task.half, {});
      task.half_began = usage.at;
    }
    const double seconds = std::chrono::duration<double>(usage.at - task.at).count();
    if (seconds > 0 && usage.at - task.at >= std::min(peak_sample_min, age_min_)) {
      const double used = std::chrono::duration<double>(cpu - task.cpu).count() / seconds;
      task.half.cpus = std::max(task.half.cpus, used);
      task.at = usage.at;
      task.cpu = cpu;
    }
    task.half.bytes = std::max(task.half.bytes, usage.memory_bytes);
    const bool is_old_enough = task.at > task.since && usage.at - task.since >= age_min_;
    const double peak_cpus = std::max(task.half.cpus, task.half_before.cpus);
    const auto peak_bytes = static_cast<double>(std::max(task.half.bytes, task.half_before.bytes));
    const Resources given = usage.resources;
    // The kernel takes CPU time back at once, so a burst need not be kept free.
    cpus += std::max(unused_part(given.cpus(), peak_cpus, is_old_enough), 0.0);
    mem += unused_part(given.mem(), peak_bytes / bytes_in_mem_unit, is_old_enough);
    now.emplace(key, task);
  }
  tasks_ = std::move(now);
  Resources unused;
  unused.set("cpus", rounded_down(cpus, cpu_step));
  unused.set("mem", rounded_down(mem, mem_step));
  return unused;
}

bool differs_much(const Resources& offered, const Resources& estimate) {
  const auto differs = [](Scalar a, Scalar b) {
    const double larger = std::max(a.to_double(), b.to_double());
    return std::abs(a.to_double() - b.to_double()) > 0.1 * larger;
  };
  return differs(offered.cpus(), estimate.cpus()) || differs(offered.mem(), estimate.mem());
}

}  // namespace cluster::agentlib
