// Decides whether masters that were restored from a backup can know that a volume is outdated.
#pragma once

#include <cstdint>

#include "api/model/service_volumes.hpp"
#include "sim/volumes/disks.hpp"

namespace cluster::sim {

class VolumeWitnesses {
 public:
  VolumeWitnesses(TaskCluster& cluster, VolumeDisks& disks) : cluster_(cluster), disks_(disks) {}

  void on_restore() { first_term_ = cluster_.terms() + 1; }
  // True if an agent knows a later generation, and has told the leader or is about to.
  bool know_newer(const ClusterState&, const VolumeHome&);

 private:
  bool is_about_to_report(const SimMaster& leader, const SimAgent&, const AgentRecord*);

  TaskCluster& cluster_;
  VolumeDisks& disks_;
  std::uint64_t first_term_ = 0;  // Counted like `TaskCluster::terms`.
};

}  // namespace cluster::sim
