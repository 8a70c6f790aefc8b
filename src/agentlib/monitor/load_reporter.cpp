#include "agentlib/monitor/load_reporter.hpp"

#include <cmath>
#include <utility>

#include "agentlib/monitor/unused_resources.hpp"

namespace cluster::agentlib {
namespace {

constexpr Duration load_sample_min = std::chrono::seconds(4);

Resources sum_of_requests(const std::vector<TaskUsage>& tasks, const char* cpus, const char* mem) {
  Resources sum;
  for (const TaskUsage& task : tasks) {
    sum.set("cpus", sum.cpus() + task.resources.scalar(cpus));
    sum.set("mem", sum.mem() + task.resources.scalar(mem));
  }
  return sum;
}

}  // namespace

Resources requested_by(const std::vector<TaskUsage>& tasks) {
  return sum_of_requests(tasks, "cpus", "mem");
}

const wire::LoadReport& LoadReporter::update(Time now, const std::vector<TaskUsage>& all,
                                             const std::vector<TaskUsage>& lenders,
                                             Resources idle) {
  measure(now, all);
  const Resources revocable = sum_of_requests(all, revocable_cpus, revocable_mem);
  if (idle.compatible(revocable)) idle -= revocable;
  Resources reserved = idle.empty() ? Resources() : requested_by(lenders);
  // Every decrease is reported, or the leader would start tasks that must be evicted.
  if (reserved != report_.reserved || !idle.contains(report_.idle) ||
      differs_much(report_.idle, idle)) {
    report_.reserved = std::move(reserved);
    report_.idle = std::move(idle);
  }
  return report_;
}

void LoadReporter::measure(Time now, const std::vector<TaskUsage>& tasks) {
  if (measured_at_ && now - *measured_at_ < load_sample_min) return;
  const std::optional<Time> since = std::exchange(measured_at_, now);
  const auto before = std::exchange(cpu_times_, {});
  std::chrono::duration<double> busy{};
  std::uint64_t bytes = 0;
  for (const TaskUsage& task : tasks) {
    const TaskKey key{task.framework, task.task};
    const Duration cpu = cpu_times_[key] = task.cpu_user + task.cpu_system;
    const auto known = before.find(key);
    busy += known == before.end() || cpu < known->second ? cpu : cpu - known->second;
    bytes += task.memory_bytes;
  }
  Resources measured;
  if (since) measured.set("cpus", Scalar::from_double(std::round(busy / (now - *since) * 20) / 20));
  measured.set("mem", Scalar::whole(static_cast<std::int64_t>(bytes >> 20)));
  if (differs_much(report_.measured, measured)) report_.measured = std::move(measured);
}

}  // namespace cluster::agentlib
