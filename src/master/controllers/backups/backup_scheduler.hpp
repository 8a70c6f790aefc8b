// The controller that takes the scheduled backups of the masters (backup_schedule.hpp). The time of
// the next one is replicated, so a new leader makes up for one that was missed.
#pragma once

#include <cstdint>
#include <optional>
#include <stop_token>
#include <string>

#include "master/control/controller.hpp"

namespace cluster::master {

class BackupScheduler final : public Controller {
 public:
  explicit BackupScheduler(ControllerContext&);
  ~BackupScheduler() override { end_attempt(); }

  void reconcile(const std::string& key, const ControllerTurn&) override;
  Metrics metrics() const override;

 private:
  void start(const BackupSchedule&);
  void finish(const BackupSchedule& before, const Result<BackupSchedule>&);
  void end_attempt();

  ControllerContext& context_;
  std::uint64_t revision_ = 0;  // The following belong to this revision of the schedule.
  std::optional<std::stop_source> attempt_;  // Set while a backup is written.
  std::optional<BackupSchedule> result_;     // It is proposed until the document changes.
};

}  // namespace cluster::master
