// Makes the list of a volume's backups agree with what their holders report. The list may be behind
// after a failover, and far behind after a restore of the masters. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "master/controllers/volume_backups/histories.hpp"

namespace cluster::protection {

// Returns `bypassed_by` for a backup that is added to the list.
std::uint64_t generation_that_bypasses(const VolumeBackupHistory&, const StoredVolumeBackup&);

// These two change the list, and note whether its newest backup is missing.
void insert_adopted(VolumeBackupHistory&, StoredVolumeBackup);
void forget_missing(VolumeBackupHistory&,
                    const std::function<bool(const StoredVolumeBackup&)>& is_missing);

// Returns a history without backups for each volume of this name that a holder can describe, by
// key.
std::map<std::string, VolumeBackupHistory> histories_of_holders(const BackupFacts&,
                                                                const std::string& volume);

// Adopts the backups that holders have, with their states, and forgets those that they lack.
// Reports may be older than the list for the numbers in `unsettled`, which therefore stay as they
// are.
void follow_holders(VolumeBackupHistory&, const BackupFacts&,
                    const std::set<std::uint64_t>& unsettled);

// Restored masters may have an outdated `keep`. So a document notes the length of a list that has
// adopted backups, and that counts instead until `keep` changes or the backups are removed.
// Returns the change of that document which must be committed before `known` becomes `followed`.
std::optional<ClusterCommand> protect_adopted(const ClusterState&, const VolumeBackupHistory& known,
                                              const VolumeBackupHistory& followed);
// Returns the number of backups to keep under a policy with this `keep`.
std::uint32_t backups_to_keep(const ClusterState&, const VolumeBackupHistory&, std::uint32_t keep);

}  // namespace cluster::protection
