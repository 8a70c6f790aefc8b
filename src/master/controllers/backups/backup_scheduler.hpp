// Takes the scheduled backups of the masters
// (master/controllers/backups/backup_schedule.hpp) while this master leads. The time of
// the next one is replicated, so a new leader makes up for one that was missed.
//
// Node thread only.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "cluster/client/backup_schedule.hpp"
#include "master/driver.hpp"
#include "runtime/host.hpp"

namespace cluster::calls {
class Connection;
}

namespace cluster::node {

class BackupScheduler {
 public:
  // The references must outlive this object.
  BackupScheduler(runtime::Host& host, const ClusterState&, master::MasterDriver&, ClusterUid,
                  std::shared_ptr<SecretBox>);
  BackupScheduler(const BackupScheduler&) = delete;
  BackupScheduler& operator=(const BackupScheduler&) = delete;
  ~BackupScheduler() { cancel(); }

  void on_applied(const std::vector<ClusterEvent>&);
  Metrics metrics() const;

 private:
  void examine();
  void start(const BackupSchedule&);
  void finish(const BackupSchedule& before, const Result<BackupSchedule>&);
  void cancel();

  runtime::Host& host_;
  const ClusterState& state_;
  master::MasterDriver& master_;
  const ClusterUid cluster_;
  const std::shared_ptr<SecretBox> secrets_;
  std::shared_ptr<calls::Connection> connection_;  // Set while a backup is written.
  std::optional<BackupSchedule> result_;           // It is proposed until the document changes.
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::node
