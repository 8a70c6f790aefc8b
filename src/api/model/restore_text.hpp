// Describes a restore for `why` and the event history.
#pragma once

#include <string>
#include <vector>

#include "api/model/volume_backups.hpp"

namespace cluster {

// Returns the volumes that it creates, replaces or empties, also those of other instances.
std::vector<std::string> names_in_restore(const VolumeRecovery&);
// Also derives the step of a restore that has begun before format 12.
RestoreStep shown_restore_step(const VolumeRecovery&);
// "db.0.data from its backup of 2026-01-31T02:00:00.000Z, db.0.cache as an empty volume"
std::string restore_contents_text(const VolumeRecovery&);

}  // namespace cluster
