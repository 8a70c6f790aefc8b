#include "agentlib/monitor/disk_growth.hpp"

#include <algorithm>
#include <chrono>

#include "base/task/spec_rules.hpp"

namespace cluster::agentlib {
namespace {

constexpr std::uint64_t tolerated_growth = 1 << 20;  // A few lines of output stop no task.
// A task that deletes files may need an image too.
constexpr std::chrono::seconds new_image_grace{4};

}  // namespace

std::string excess_in(const wire::DiskVerdict& verdict, const std::string& role) {
  for (const wire::DiskExcess& excess : verdict.exceeded) {
    if (rules::is_role_within(role, excess.role)) return excess.message;
  }
  return {};
}

std::map<TaskKey, std::string> DiskGrowth::judge(Time now, const TaskDiskUses& uses,
                                                 const wire::DiskVerdict& verdict) {
  std::erase_if(tasks_, [&](const auto& task) { return !uses.contains(task.first); });
  std::map<TaskKey, std::string> stopped;
  for (const auto& [key, use] : uses) {
    Task& task = tasks_.try_emplace(key, Task{.baseline = use.initial_bytes}).first->second;
    const std::string excess = excess_in(verdict, use.role);
    if (excess.empty()) {
      task = {.baseline = use.bytes, .is_image_accepted = use.has_new_image};
      continue;
    }
    task.baseline = std::min(task.baseline, use.bytes);
    if (use.has_new_image && !task.is_image_accepted)
      task.image_deadline = std::min<Time>(task.image_deadline, now + new_image_grace);
    if (use.bytes > task.baseline + tolerated_growth) {
      stopped[key] = "it was stopped for adding data, because " + excess;
    } else if (now >= task.image_deadline) {
      stopped[key] = "it was stopped for adding an image, because " + excess;
    }
  }
  return stopped;
}

}  // namespace cluster::agentlib
