// Decides which backups of a volume expire. It goes by their order, and never by a clock. Pure.
//
// These always stay, together with the other volumes of their snapshots:
//  - the newest one that a connected holder has verified, and all newer ones without damage;
//  - the newest such one that is not on the volume's own agent, and the newest one with files;
//  - the newest one of each other lineage: one that a restore has bypassed, a higher generation,
//    or another holder while the order is uncertain.
#pragma once

#include <cstdint>
#include <string>

#include "master/controllers/volume_backups/histories.hpp"

namespace cluster::protection {

// Keeps `keep` backups that can be restored now. An expired one returns to the list if those that
// superseded it have failed before its deletion.
void expire_backups(VolumeBackupHistory&, const BackupFacts&, std::uint32_t keep);
// Lets the oldest backup expire unless only `keep_min` are left. It does nothing until holders have
// reported the space that earlier deletions have freed. Returns true if one has expired.
bool thin_backups(VolumeBackupHistory&, const BackupFacts&, std::uint32_t keep_min);
// Lets the oldest backup on a holder expire if its tasks need the space, or if the next backup fits
// nowhere else. Two stay, and it waits for reports in the same way. `live` may be null.
// Backups that a quota bounds give way only to their successors, because the tasks may be
// anybody's.
void thin_for_room(VolumeBackupHistory&, const BackupFacts&, const LiveVolume* live,
                   bool has_quota);
// Records the policy's `keep`. A lower one ends the protection of bypassed backups.
void note_keep(VolumeBackupHistory&, std::uint32_t keep);
// Records the result of deleting an expired backup. `problem` is empty after a success.
void note_removal(VolumeBackupHistory&, StoredVolumeBackup, const std::string& problem,
                  bool is_refused);

}  // namespace cluster::protection
