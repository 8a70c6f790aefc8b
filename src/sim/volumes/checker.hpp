// Checks what tasks of an ordered service find in their volumes, each time that one starts:
//
//   - One writer: no other process has the volume. An external one is the same on all machines.
//   - An instance returns to its data: it finds the last write of its predecessor, also on another
//     machine. It begins anew only if its agent was declared gone, or `volume_lost` allows it, and
//     then finds an empty volume, never a stale copy.
//   - Masters that were restored from a backup cannot know all moves. Still no task starts on
//     outdated contents that its agent, or the source of its copy, was told are stale, or of which
//     the leader or a reachable agent knows a newer generation (witnesses.hpp). In the end each
//     instance has the newest generation.
//
// Each task writes when it starts and at its very end, so a copy from its lifetime is out of date.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/model/service_volumes.hpp"
#include "sim/volumes/disks.hpp"
#include "sim/volumes/witnesses.hpp"

namespace cluster::sim {

class VolumeChecker {
 public:
  VolumeChecker(TaskCluster&, VolumeDisks&, Coverage&, std::string service, bool may_lose_volumes);

  void on_spec(const TaskKey&, const TaskSpec&);  // Before the task's process starts.
  // Call it once for each entry, in their order.
  void on_entry(const std::vector<ClusterEvent>&, const ClusterState&);
  void on_restore() {
    is_restored_ = true;
    witnesses_.on_restore();
  }
  // An operator accepts whatever the chosen copy of this instance contains.
  void on_choice(std::uint32_t instance) { chosen_.insert(instance); }
  // Names a running task whose volume is newer on another agent; empty if there is none.
  std::string find_outdated_task();
  bool uses(const TaskKey&, const std::string& volume) const;

 private:
  struct Task {
    std::uint32_t instance = 0;
    std::uint32_t life = 0;  // How often its instance had begun anew before its launch.
    std::vector<VolumeMount> volumes;
    VolumeClaims claims;
    std::set<std::string> outdated;  // At its launch, newer generations of these were known.
    const SimAgent* runs_on = nullptr;
  };

  void on_restored_event(const ClusterEvent&, const ClusterState&);
  void on_volumes(const ClusterState&);
  std::string claim_volumes(SimAgent&, const TaskKey&);
  void on_process(const SimAgent&, const TaskKey&, bool is_running);
  void check_start(const SimAgent&, const TaskKey&, const Task&, const VolumeMount&);
  bool is_right_contents(const SimAgent&, VolumeStamp found, const Task&,
                         const std::string& volume);

  TaskCluster& cluster_;
  VolumeDisks& disks_;
  Coverage& coverage_;
  const std::string service_;
  const bool may_lose_volumes_;
  ServiceVolumes known_;
  std::map<std::uint32_t, std::uint32_t> lives_;  // By instance.
  std::map<TaskKey, Task> tasks_;
  // The last write to each volume in each life of its instance.
  std::map<std::pair<std::string, std::uint32_t>, VolumeStamp> written_;
  VolumeStamp last_stamp_ = 0;
  std::set<VolumeStamp> continued_;  // A task has written on top of these contents.
  std::set<std::uint32_t> chosen_;
  VolumeWitnesses witnesses_{cluster_, disks_};
  // Moves have begun their final sync to these agents although newer generations were known.
  std::set<std::pair<std::string, std::string>> outdated_moves_;
  bool is_restored_ = false;
};

}  // namespace cluster::sim
