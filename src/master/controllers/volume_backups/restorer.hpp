// Carries out each `VolumeRecovery` by the rules of restore_rules.hpp, and removes the staged files
// and the proofs of absence that no restore needs.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "master/controllers/volume_backups/restore_rules.hpp"
#include "master/controllers/volume_backups/task_runs.hpp"

namespace cluster::protection {

// Owns the objects to which the facts of one call refer.
class LeaderFacts {
 public:
  LeaderFacts(const ClusterState&, master::Core&, master::Timestamp);
  LeaderFacts(const LeaderFacts&) = delete;
  LeaderFacts& operator=(const LeaderFacts&) = delete;

  const services::EvacuationFacts& get() const { return facts_; }

 private:
  const jobs::Homes homes_;
  const jobs::Ledger bookings_;
  const services::ServiceTuning tuning_{};
  const services::StatusOf status_of_;
  const services::IsConnected is_connected_;
  const services::AgentNews news_;
  const services::EvacuationFacts facts_;
};

// Its keys are those of restores, which have a slash, and the ids of agents.
class VolumeRestorer final : public master::Controller {
 public:
  explicit VolumeRestorer(master::ControllerContext&);

  void on_applied(const std::vector<ClusterEvent>&) override;
  void reconcile(const std::string& key, const master::ControllerTurn&) override;

 private:
  struct Work {
    explicit Work(master::ControllerContext& context) : runs(context) {}

    std::uint64_t number = 0;
    RestoreAttempts attempts;
    AgentId agent;  // It has the latest task.
    TaskRuns runs;
  };

  void advance(const TypedDocument<VolumeRecovery>&, const master::ControllerTurn&);
  void clean_up(const AgentId&, const master::ControllerTurn&);

  master::ControllerContext& context_;
  const Time began_at_;
  std::map<std::string, Work> work_;
  TaskRuns discards_;
};

}  // namespace cluster::protection
