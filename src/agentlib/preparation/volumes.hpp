// Finds and creates the volumes of tasks.
//
// A task with an image sees a volume at its target. Another task sees it below its sandbox, where
// nothing of the machine is in the way: the target /data is ./data.
#pragma once

#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "agentlib/container/plan.hpp"
#include "agentlib/preparation/volume_holds.hpp"
#include "agentlib/process/run_files.hpp"
#include "api/images/image.hpp"
#include "cluster/result.hpp"
#include "cluster/task.hpp"

namespace cluster::agentlib {

class ExternalStorage;
class VolumeInventory;

struct VolumeOptions {
  std::string directory;                  // Holds the persistent volumes; absolute.
  std::vector<std::string> host_paths{};  // Directories that tasks may mount.
  bool has_mounts = true;  // False: tasks without an image get links instead of mounts.
  std::shared_ptr<VolumeHolds> holds = std::make_shared<VolumeHolds>();  // Never null.
  std::shared_ptr<ExternalStorage> external{};                           // Null: there are none.
  std::shared_ptr<VolumeInventory> inventory{};  // Null: nobody is told about volumes.
};

struct PreparedVolumes {
  std::vector<MountPlan> mounts{};
  std::vector<std::string> created{};  // New persistent volumes, which belong to the agent's user.
  std::vector<std::string> empty_external{};  // These may be new. Their storage may keep its owner.
  std::string root{};  // The directory of the volume that has the writable layer. Empty: none.
  std::vector<std::string> managed{};  // Lists the persistent volumes that the cluster has created.
  std::vector<std::string> filled{};   // New volumes with `initial_files` of the agent's user.
};

// The task's external volumes must be attached. Another new persistent volume begins with its
// `initial_files`, or else with those that `image` has at its target. Errors name the volume and
// say what to do. The task has passed `prepare_shared_volumes`.
Result<PreparedVolumes> prepare_volumes(const TaskSpec& task, const std::string& sandbox,
                                        const VolumeOptions& options, const Image* image = nullptr,
                                        const std::stop_token& cancel = {});

// Returns a pattern for `mkdtemp`: a place for the contents of a volume in the making. The next
// agent removes what is left there.
std::string place_of_unfinished(const std::string& directory);

// Gives the task files of the agent, which it finds at their targets and cannot change. They are
// mounted after `volumes`.
Result<void> show_files(const std::vector<MountPlan>& files, const TaskSpec& task,
                        const std::string& sandbox, const VolumeOptions& options,
                        PreparedVolumes& volumes);

// Returns the directories that an earlier agent left when it was creating volumes.
std::vector<std::string> find_unfinished_volumes(const VolumeOptions& options);

// Makes the places of secret files in the sandbox of a task without an image, and sets their paths.
Result<void> prepare_secret_files(LaunchOrder& order, const TaskSettings& settings);

// Returns the mount options of a volume in memory. Those for its owner come last.
std::string tmpfs_options(const VolumeMount& volume, const TaskSpec& task);

// Completes the owners in volumes that have come from a rootless agent: see `id_of_next_user`.
Result<void> adopt_rootless_volumes(const PreparedVolumes& volumes, const ContainerPlan& plan,
                                    const TaskSettings& settings, const Image* image);

// Gives new volumes to the user as which the task runs. A confined task without an image also gets
// the files that its predecessors have written as root.
Result<void> give_volumes(const PreparedVolumes& volumes, const ContainerPlan& plan);

}  // namespace cluster::agentlib
