// Services as Compose has them, and operators who restart and update them. This is checked:
//
//   - An instance whose restart policy is used up never runs again, and all others do.
//   - A restart with `keep_files` starts an instance only after its predecessor has ended.
//   - A service gets the volumes of its image although no look-up succeeds.
//   - All tasks that mount a volume's name run on one agent, also batches of new groups.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "master/service_rules/changes.hpp"
#include "sim/tasks/service_workload.hpp"
#include "sim/volumes/disks.hpp"

namespace cluster::sim {

class ApplicationUsers final : public ServiceWorkload {
 public:
  ApplicationUsers(World&, TaskCluster&, Coverage&);

  static std::vector<AgentFeature> features();  // Agents need these.

  TaskPlan plan(const TaskKey&, const Bytes& spec) override;
  void on_entry(Position, const std::vector<ClusterEvent>&, const ClusterState&) override;
  void stop() override { is_stopped_ = true; }
  void remove() override { is_removing_ = true; }
  std::string check() override;
  std::size_t operations() const override { return proposals_; }

 private:
  // The committed ends of one instance that its program has caused.
  struct Exits {
    std::uint32_t failures = 0;
    bool may_rest = false;
    bool must_rest = false;
  };

  void act();
  void act_on(const ClusterState&, const std::string& name, WallTime now);
  void submit_reader(WallTime now);
  std::string mount_volumes(SimAgent&, const TaskKey&);
  void on_launch(const ClusterState&, const TaskRecord&, const JobSpec&);
  void on_end(const TaskRecord&, const JobRecord&);

  World& world_;
  TaskCluster& cluster_;
  Coverage& coverage_;
  VolumeDisks disks_;
  std::map<TaskKey, TaskSpec> specs_;
  std::map<std::pair<JobId, std::uint32_t>, Exits> exits_;
  std::map<std::string, AgentId> locations_;
  std::set<std::string> unread_;  // No batch has mounted these volumes.
  Position newest_;
  bool is_stopped_ = false;
  bool is_removing_ = false;
  std::size_t proposals_ = 0;
};

}  // namespace cluster::sim
