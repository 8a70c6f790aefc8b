// Divides a task's settings among its containers, and prepares what they share.
#pragma once

#include <string>
#include <vector>

#include "agentlib/process/run_files.hpp"
#include "cluster/result.hpp"
#include "cluster/task.hpp"

namespace cluster::agentlib {

// Creates the directories of sandbox and memory volumes that several mounts may show, and writes
// the paths of the latter to their `source`. Returns what the supervisor has to mount there.
Result<std::vector<MountPlan>> prepare_shared_volumes(TaskSpec& task, const std::string& sandbox,
                                                      const std::string& run);

// One program of a task, as if it were the task's only command.
struct ContainerView {
  TaskSpec spec;
  LaunchOrder order;
  std::vector<MountPlan> templates{};
  // The paths at which its sandbox would show volumes that it must not see or change.
  std::vector<std::string> hidden{};
};

// `order` and `run` are those of the task. A null `container` means the task's own command.
ContainerView view_of(const TaskContainer* container, const TaskSpec& task,
                      const LaunchOrder& order, const std::string& run);

// Leaves the `volume_group` of each volume to the first container that mounts it, so that an init
// container can restrict the permissions. Drops ids that a user namespace with one id lacks.
// `orders` begins with that of the task's own command, which starts last.
void settle_volume_owners(std::vector<LaunchOrder*> orders);

}  // namespace cluster::agentlib
