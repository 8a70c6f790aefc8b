// Carries out each `VolumeRecovery`: its target restores the files with new generations, and then
// the records that place the tasks are switched as at the end of a move.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "master/controllers/volume_backups/histories.hpp"
#include "master/controllers/volume_backups/task_runs.hpp"

namespace cluster::protection {

class VolumeRestorer final : public master::Controller {
 public:
  explicit VolumeRestorer(master::ControllerContext&);

  void on_applied(const std::vector<ClusterEvent>&) override;
  void reconcile(const std::string& key, const master::ControllerTurn&) override;

 private:
  struct Attempts {
    std::uint32_t failures = 0;
    Time next_at{};
    std::string problem{};
  };

  // Returns true once the target reports the restored volumes.
  Result<bool> bring_files(const std::string& key, const VolumeRecovery&, const BackupFacts&);

  master::ControllerContext& context_;
  std::map<std::string, Attempts> attempts_;
  TaskRuns runs_;
};

}  // namespace cluster::protection
