#include "task_totals.hpp"

#include <sys/resource.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <string>

namespace {

// Returns the number on the line that begins with `key`, or 0.
std::uint64_t counter_in(const std::string& text, const std::string& key) {
  const std::size_t at = ("\n" + text).find("\n" + key);
  return at == std::string::npos ? 0 : std::strtoull(text.c_str() + at + key.size(), nullptr, 10);
}

std::string control_text(const std::string& group, const char* file) {
  return cluster::agentlib::read_file(group + "/" + file).value_or("");
}

std::uint64_t microseconds_in(const timeval& time) {
  return static_cast<std::uint64_t>(time.tv_sec) * 1'000'000 +
         static_cast<std::uint64_t>(time.tv_usec);
}

// The kernel's peak includes cached files, with which any task that writes much reaches its limit.
// They are subtracted, but not below the size of the largest process.
std::uint64_t memory_peak_of(const std::string& group, bool is_v2, std::uint64_t largest) {
  const std::uint64_t peak =
      counter_in(control_text(group, is_v2 ? "memory.peak" : "memory.max_usage_in_bytes"), "");
  if (peak == 0) return largest;  // Linux has `memory.peak` since 5.19.
  if (peak <= largest) return peak;
  const std::string stat = control_text(group, "memory.stat");
  const std::uint64_t cached =
      counter_in(stat, "inactive_file ") + counter_in(stat, "active_file ");
  return std::max(largest, peak - std::min(peak, cached));
}

}  // namespace

void add_task_totals(const cluster::agentlib::LaunchOrder& order,
                     cluster::agentlib::ExitRecord& record) {
  rusage children{};
  ::getrusage(RUSAGE_CHILDREN, &children);
  record.cpu_microseconds = microseconds_in(children.ru_utime) + microseconds_in(children.ru_stime);
  record.memory_peak_bytes = static_cast<std::uint64_t>(children.ru_maxrss) * 1024;
  if (order.oom_file.empty()) return;
  const bool is_v2 = !order.oom_file.ends_with("/memory.oom_control");
  const std::string memory = order.oom_file.substr(0, order.oom_file.rfind('/'));
  record.memory_peak_bytes = memory_peak_of(memory, is_v2, record.memory_peak_bytes);
  // A cgroup also counts processes for which no parent has waited.
  for (const std::string& group : order.cgroups) {
    const std::uint64_t time = is_v2 ? counter_in(control_text(group, "cpu.stat"), "usage_usec ")
                                     : counter_in(control_text(group, "cpuacct.usage"), "") / 1000;
    if (time > 0) record.cpu_microseconds = time;
  }
}
