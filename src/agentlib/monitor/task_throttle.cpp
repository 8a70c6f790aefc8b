#include "agentlib/monitor/task_throttle.hpp"

#include <unistd.h>

#include "agentlib/limits/cgroup.hpp"
#include "agentlib/monitor/usage_text.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/process/task_process.hpp"

namespace cluster::agentlib {

namespace {

// While a task is throttled, this file of its run directory has its own quota.
constexpr const char* saved_quota_file = "cpu_quota";
constexpr std::uint64_t throttled_quota_us = cpu_period_us / 20;

void lower_cpu_quota(const std::string& run, const std::string& group, const char* control) {
  const auto own = read_file(group + "/" + control);
  if (!own) return;
  const std::uint64_t quota = first_number(*own);  // It is 0 if there is none.
  if (quota != 0 && quota <= throttled_quota_us) return;
  if (write_file(run, saved_quota_file, *own, {}) == 0)
    write_control(group, control, std::to_string(throttled_quota_us));
}

void restore_cpu_quota(const std::string& run, const std::string& group, const char* control) {
  const std::string saved = run + "/" + saved_quota_file;
  const auto own = read_file(saved);
  if (own && write_control(group, control, *own) == 0) ::unlink(saved.c_str());
}

}  // namespace

TaskThrottle::~TaskThrottle() { apply({}, {}); }

void TaskThrottle::apply(const std::vector<TaskUsage>& best_effort,
                         const Eviction::Verdict& verdict) {
  auto before = std::exchange(is_throttled_, {});
  for (const TaskUsage& usage : best_effort) {
    const TaskKey key{usage.framework, usage.task};
    const bool is_throttled = verdict.throttled.contains(key);
    const auto known = before.extract(key);
    if (!known || known.mapped() || is_throttled) set_throttled(key, is_throttled);
    is_throttled_[key] = is_throttled;
  }
  for (const auto& [key, was_throttled] : before) {
    if (was_throttled) set_throttled(key, false);
  }
  if (root_.empty()) return;
  const bool has_ceiling = verdict.memory_ceiling != 0 && !best_effort.empty();
  write_control(root_, "memory.high", has_ceiling ? std::to_string(verdict.memory_ceiling) : "max");
}

void TaskThrottle::set_throttled(const TaskKey& key, bool is_throttled) {
  const std::string run = run_directory(directory_, key);
  const auto order = read_order(run);
  if (!order) return;
  const auto change = is_throttled ? lower_cpu_quota : restore_cpu_quota;
  for (const std::string& group : order->cgroups) {
    const std::string parent = group.substr(0, group.rfind('/'));
    if (parent.ends_with(best_effort_suffix)) root_ = parent;
    for (const char* control : {"cpu.max", "cpu.cfs_quota_us"}) change(run, group, control);
  }
}

}  // namespace cluster::agentlib
