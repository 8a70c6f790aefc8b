// Writes backups of the masters to a directory or S3, and finds the keys that one needs.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/call.hpp"
#include "cluster/client/backup_schedule.hpp"

namespace cluster::calls {

struct ScheduledBackup {
  BackupSchedule schedule;
  Endpoint master;
  ClusterUid cluster;
  std::map<std::string, std::string> s3_variables;  // Empty: those of this process apply.
};

// Writes one backup, and removes those that have expired. Yields the schedule with the new file;
// its `problem` says if the removal has failed.
Op<BackupSchedule> write_scheduled_backup(Call, ScheduledBackup);

}  // namespace cluster::calls
