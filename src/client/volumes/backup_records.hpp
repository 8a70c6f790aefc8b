// The calls of `Client` about the masters' records of volume backups.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/call.hpp"
#include "client/volumes/volume_backups/agents.hpp"
#include "cluster/client/volume_backups.hpp"

namespace cluster::calls {

VolumeBackupInfo backup_record(const backups::Part&, const std::string& place, std::uint64_t size);

// Tells the masters about new files, and about the files of these volumes that retention has
// removed. It blocks.
Result<void> record_backups(const Call&, const std::vector<VolumeBackupInfo>& added,
                            const std::vector<std::string>& removed);

}  // namespace cluster::calls
