// Decides which tasks must stop because they add data while their role is over its disk limit.
// Tasks that only read or delete go on, so that a team can free space. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "api/model/task_key.hpp"
#include "api/wire/disk_messages.hpp"

namespace cluster::agentlib {

struct TaskDiskUse {
  std::string role{};
  std::uint64_t bytes = 0;          // The task can write to the directories that have these.
  std::uint64_t initial_bytes = 0;  // They had these before the task began.
  bool has_new_image = false;       // Its role had no such layers on this agent before.
};
using TaskDiskUses = std::map<TaskKey, TaskDiskUse>;

// Returns the verdict's message for the role or one around it; empty: they are within their limits.
std::string excess_in(const wire::DiskVerdict&, const std::string& role);

class DiskGrowth {
 public:
  // Takes the verdict on a measurement. Returns the tasks to stop, with the reasons.
  std::map<TaskKey, std::string> judge(Time now, const TaskDiskUses&, const wire::DiskVerdict&);

 private:
  struct Task {
    std::uint64_t baseline = 0;  // This is its lowest size since its role was within the limit.
    Time image_deadline = time_never;
    bool is_image_accepted = false;
  };

  std::map<TaskKey, Task> tasks_;
};

}  // namespace cluster::agentlib
