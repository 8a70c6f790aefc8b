// Takes and describes backups of the masters.
#pragma once

#include <cstdint>

#include "client/call.hpp"
#include "cluster/client/masters.hpp"
#include "replog/recovery/backup.hpp"

namespace cluster::calls {

// Writes the backup of one master. Only inside `Call::blocking`.
Result<replog::BackupHead> copy_master_backup(const Call& call, const Endpoint& master,
                                              SnapshotWriter& to);

MasterBackup master_backup_of(const replog::BackupHead&, std::uint64_t file_bytes);

}  // namespace cluster::calls
