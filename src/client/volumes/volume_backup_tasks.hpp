// Carries out the leader's work on scheduled backups of volumes.
#pragma once

#include <string>
#include <vector>

#include "api/admin/volume_backup_task.hpp"
#include "client/call.hpp"

namespace cluster::calls {

// A backup yields one record for each part. The S3 server of a confined backup must be neither on
// loopback nor in `blocked_ranges`.
Op<std::vector<StoredVolumeBackup>> run_volume_backup_task(Call, admin::VolumeBackupTask,
                                                           std::vector<std::string> blocked_ranges);

}  // namespace cluster::calls
