// The calls of `Client::backup_api()`. Programs include cluster/client.hpp.
#pragma once

#include <string>
#include <utility>

#include "cluster/client/backup_schedule.hpp"
#include "cluster/client/groups.hpp"
#include "cluster/client/masters.hpp"
#include "cluster/client/options.hpp"
#include "cluster/op.hpp"

namespace cluster {

// Backups of the masters.
class Client::BackupApi {
 public:
  explicit BackupApi(Client client) : client_(std::move(client)) {}

  // Writes the masters' state, with every change that was confirmed before this call, to a new file
  // on this machine. The file appears only when it is complete; `cluster restore` reads it.
  Op<MasterBackup> create(std::string path) const;
  // Lets the leading master write such backups regularly, and one at once. `place` is an existing
  // directory on every master, or "s3://BUCKET/PATH/". It replaces an earlier schedule.
  Op<BackupSchedule> set_schedule(std::string place, BackupScheduleOptions settings = {},
                                  ChangeOptions options = {}) const;
  // Yields that schedule with its latest result, or fails with `not_found`.
  Op<BackupSchedule> get_schedule() const;
  // Waits for the next scheduled backup after this state of the schedule. Fails if that does.
  Op<BackupSchedule> wait(BackupSchedule backup) const;
  // Ends the scheduled backups. Their files stay.
  Op<void> remove_schedule(ChangeOptions options = {}) const;

 private:
  Client client_;
};

inline Client::BackupApi Client::backup_api() const { return BackupApi(*this); }

}  // namespace cluster
