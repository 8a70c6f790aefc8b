// Follows the data of all volumes, whether a move, an evacuation or a pool takes it elsewhere:
//
//   - A task finds the last write to its volume, whatever the kind of its job.
//   - A volume has one writer, unless it is shared. Even then, all are on one agent.
//   - Data is lost only with an agent that an operator gives up. A pool never deletes the last
//   copy.
//
// Each task writes when it starts and at its very end, so a copy from its lifetime is out of date.
#pragma once

#include <map>
#include <set>
#include <string>

#include "sim/combined/scene.hpp"
#include "sim/volumes/disks.hpp"

namespace cluster::sim {

class VolumeContents final : public Actor {
 public:
  explicit VolumeContents(Scene&);

  VolumeDisks& disks() { return disks_; }
  void add_machine(SimAgent&);                    // Call it before its agent starts.
  void on_spec(const TaskKey&, const TaskSpec&);  // Call it before the task's process starts.
  void on_event(const ClusterEvent&, const ClusterState&) override;
  // Names a volume whose last write no other agent has; empty if there is none.
  std::string find_last_copy(const AgentId&) const;
  // False also if the volume was never written, or was lost with its agent.
  bool lacks_last_write(const AgentId&, const std::string& volume) const;
  // Does what an operator does with stale copies: deletes those that the masters do not use.
  void remove_leftovers(const ClusterState&, SimAgent&);

 private:
  struct LastWrite {
    VolumeStamp stamp = 0;
    AgentId agent;
    bool has_writer = false;
  };

  bool is_used(const SimAgent&, const std::string& volume);
  void write(const SimAgent&, const TaskKey&, const std::string& volume, bool is_start);

  Scene& scene_;
  VolumeDisks disks_;
  std::map<TaskKey, VolumeClaims> claims_;
  std::map<std::string, LastWrite> written_;  // Volumes that were lost have no entry.
  std::set<std::string> shared_;
  std::set<AgentId> gone_;
  VolumeStamp last_stamp_ = 0;
};

}  // namespace cluster::sim
