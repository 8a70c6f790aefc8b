// Decides where the backups of a volume go, and which of them can be restored. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "api/model/service_volumes.hpp"
#include "cluster/client/volume_protection.hpp"
#include "master/controllers/volume_backups/policies.hpp"

namespace cluster::protection {

struct BackupFacts {
  const ClusterState& state;
  const master::VolumeReports& reports;  // An agent is connected while it has one.

  bool can_serve(const AgentId&) const;  // It is connected, and knows scheduled backups.
  bool is_gone(const AgentId&) const;
  // These return null unless the holder is connected and reports it.
  const HeldBackups* held(const std::string& holder, const VolumeBackupHistory&) const;
  const HeldBackups::One* reported(const VolumeBackupHistory&, const StoredVolumeBackup&) const;
};

// Returns the role whose disk limit covers the volume and its backups.
std::string charged_role(const ClusterState&, const std::string& volume, const VolumeIdentity&);
// Returns the record of the instance that has or had the volume, or null.
const VolumeHome* home_of(const ClusterState&, const VolumeBackupHistory&);
// Takes the states of backups from connected holders. The others keep their last ones.
void follow_states(VolumeBackupHistory&, const BackupFacts&);
// Updates where the volume is, and the states of its backups. `live` is null if no connected agent
// has it.
void locate(VolumeBackupHistory&, const BackupFacts&, const LiveVolume* live);
const LiveVolume* find_live(const std::vector<LiveVolume>&, const std::string& id);

const StoredVolumeBackup* find_backup(const VolumeBackupHistory&, std::uint64_t number);
// False if a failover has kept another volume of the same snapshot from recording it.
bool is_whole(const ClusterState&, const StoredVolumeBackup&);
// True if it, or another volume of the same snapshot, is damaged. Its history must be `locate`d.
bool is_damaged(const BackupFacts&, const StoredVolumeBackup&);
// True if it is whole and not damaged, and its holder is registered.
bool is_available(const BackupFacts&, const StoredVolumeBackup&);
// Returns the time of the newest available backup that is not on the volume's own agent, or 0.
WallTime backed_up_at(const BackupFacts&, const VolumeBackupHistory&);
// Returns the bytes that the backups take on each agent.
std::map<std::string, std::uint64_t> backup_space_of(const BackupFacts&,
                                                     const VolumeBackupHistory&);

// Finds the instance of a history that was adopted from a holder, or is older than its record.
void attach_instance(VolumeBackupHistory&, const ClusterState&);
// Empty if it is not known. A home keeps its former id until the empty volume is reported.
std::string present_id(const VolumeHome&);
void note_problem(VolumeBackupHistory&, VolumeBackupObstacle, std::string text);
void change_holder(VolumeBackupHistory&, const std::string& holder);
// Records that the volume continues from a backup, on this agent. It may be repeated.
void note_restore(VolumeBackupHistory&, const RecoveredVolume&, const std::string& agent);
// True from `volumes use --on` until the task starts. The home may be null.
bool awaits_chosen_copy(const VolumeHome*);
// Records that an operator has gone back to a copy from which the later backups do not descend.
// It may be repeated.
void note_chosen_copy(VolumeBackupHistory&, const BackupFacts&);
// Lets all backups expire, as a user has requested.
void expire_all(VolumeBackupHistory&);

// Returns the agent for the next backup. It prefers `present`, which needs only the changes, and
// then the one with the most room. It takes one that has `failed` or is full only if there is no
// other.
Result<AgentId> choose_holder(const BackupFacts&, const LiveVolume&, const AgentId& present,
                              const std::set<AgentId>& failed);

}  // namespace cluster::protection
