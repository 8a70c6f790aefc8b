// An ordered service with volumes in a simulated cluster, and the operators who restart and scale
// it, move its instances and cancel the moves. checker.hpp says what is checked meanwhile. At the
// end all instances run, and no move is under way.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "sim/tasks/service_workload.hpp"
#include "sim/volumes/checker.hpp"

namespace cluster::sim {

class VolumeUsers final : public ServiceWorkload {
 public:
  VolumeUsers(World&, TaskCluster&, Coverage&);

  static std::vector<AgentFeature> features();  // Agents need these.
  VolumeDisks& disks() { return disks_; }
  void on_restore();  // The masters were restored from a backup.

  TaskPlan plan(const TaskKey&, const Bytes& spec) override;
  void on_entry(Position, const std::vector<ClusterEvent>&, const ClusterState&) override;
  void stop() override;
  void remove() override { is_removing_ = true; }
  std::string check() override;
  std::size_t operations() const override { return proposals_; }

 private:
  bool is_used(const SimAgent&, const std::string& volume) const;
  void act();
  void act_on(const ClusterState&, WallTime now);
  bool declare_gone_again(const ClusterState&, WallTime now);
  bool choose_copy(const ClusterState&, WallTime now);
  void make_room(const ClusterState&, std::uint32_t instances, WallTime now);
  void deploy(const ClusterState&, WallTime now);
  void change(const ClusterState&, wire::ChangeServiceRequest, WallTime now);
  void save(const ClusterState&, std::string document, std::string value, std::vector<JobSpec>,
            WallTime now);

  World& world_;
  TaskCluster& cluster_;
  const wire::DeployRequest service_;  // Its versions differ only in their commands.
  VolumeDisks disks_;
  VolumeChecker checker_;
  Position newest_;
  bool is_restored_ = false;
  bool is_stopped_ = false;
  bool is_removing_ = false;
  std::size_t proposals_ = 0;
};

}  // namespace cluster::sim
