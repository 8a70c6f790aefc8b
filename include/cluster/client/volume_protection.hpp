// The records with which a `Client` (cluster/client.hpp) lists and restores the backups that the
// cluster takes by a `VolumeBackupPolicy`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/backup_policy.hpp"
#include "cluster/client/restores.hpp"
#include "cluster/fields.hpp"
#include "cluster/types.hpp"

namespace cluster {

// One scheduled backup of a volume.
struct VolumeRecoveryPoint {
  WallTime taken_at{};  // It has every write before this time.
  std::string place{};  // The id of the agent that has it, or its address in S3.
  std::uint64_t bytes = 0;
  std::uint64_t sent_bytes = 0;  // The network traffic that it took.
  bool is_available = false;     // It can be restored now.
  // It is also `damaged` if another volume of the same snapshot is.
  VolumeBackupState state = VolumeBackupState::unverified;
  std::string checksum{};
  std::string hostname{};       // The machine of the agent that has it.
  bool is_holder_away = false;  // That agent is not connected, but may return.
  bool is_holder_gone = false;
  bool is_bypassed = false;  // The volume went on from older data, and lacks its last writes.
  CLUSTER_FIELDS(taken_at, place, bytes, sent_bytes, is_available, state, checksum, hostname,
                 is_holder_away, is_holder_gone, is_bypassed)
  friend bool operator==(const VolumeRecoveryPoint&, const VolumeRecoveryPoint&) = default;
};

// The disk space that scheduled backups take on one agent.
struct VolumeBackupSpace {
  std::string agent{};
  std::string hostname{};
  std::uint64_t bytes = 0;
  // The room for backups and restores. None: the agent is away.
  std::optional<std::uint64_t> free_bytes{};
  CLUSTER_FIELDS(agent, hostname, bytes, free_bytes)
  friend bool operator==(const VolumeBackupSpace&, const VolumeBackupSpace&) = default;
};

// An expired backup that could not be deleted.
struct VolumeBackupLeftover {
  std::string place{};  // As in `VolumeRecoveryPoint`.
  std::uint64_t bytes = 0;
  bool is_refused = false;  // The permission or the secret is missing, so it is not tried again.
  CLUSTER_FIELDS(place, bytes, is_refused)
  friend bool operator==(const VolumeBackupLeftover&, const VolumeBackupLeftover&) = default;
};

// A copy whose machine has returned after a backup was restored in its place.
struct ReturnedVolumeCopy {
  std::string agent{};
  WallTime backed_up_at{};  // The time of that backup. Later writes are only in this copy.
  CLUSTER_FIELDS(agent, backed_up_at)
  friend bool operator==(const ReturnedVolumeCopy&, const ReturnedVolumeCopy&) = default;
};

// A volume with its scheduled backups.
struct VolumeProtection {
  std::string name{};
  std::string id{};     // Tells volumes of the same name apart. Moves and restores keep it.
  std::string agent{};  // It may be lost. Empty: the volume was removed or replaced.
  std::string service{};
  std::optional<std::uint32_t> instance{};
  VolumeBackupPolicy policy{};
  std::vector<VolumeRecoveryPoint> points{};  // The newest first.
  // The time of the newest available point that is not on `agent`. 0: there is none.
  WallTime backed_up_at{};
  std::string problem{};                                       // Why the latest attempt has failed.
  VolumeBackupObstacle obstacle = VolumeBackupObstacle::none;  // The kind of `problem`.
  std::string full_agent{};    // For `no_room`, the agent that lacks it.
  std::string limited_role{};  // Backups are thinned for the disk limit of this role.
  bool is_scheduled = false;   // It has a policy, and a connected agent has its current copy.
  // The time of a backup that was newer than all points, and has vanished. 0: there is none.
  WallTime missing_at{};
  bool lacks_restore_room = false;  // No other agent in service has room for its newest backup.
  std::vector<VolumeBackupSpace> space{};
  std::uint32_t removals = 0;  // So many backups are about to be deleted.
  std::vector<VolumeBackupLeftover> leftovers{};
  std::string leftover_problem{};  // Why the latest deletion has failed.
  std::vector<ReturnedVolumeCopy> returned{};
  std::string needed_by{};  // A service, schedule or unfinished job that runs only with this copy.
  CLUSTER_FIELDS(name, id, agent, service, instance, policy, points, backed_up_at, problem,
                 obstacle, full_agent, limited_role, is_scheduled, missing_at, lacks_restore_room,
                 space, removals, leftovers, leftover_problem, returned, needed_by)
  friend bool operator==(const VolumeProtection&, const VolumeProtection&) = default;
};

struct VolumeProtectionList {
  std::vector<VolumeProtection> volumes{};
  // The sums over the requested volumes that the caller may see. Without a name and with the
  // permission `agents`, it also has the agents without backups.
  std::vector<VolumeBackupSpace> agents{};
  WallTime at{};  // The leader's time.
  CLUSTER_FIELDS(volumes, agents, at)
  friend bool operator==(const VolumeProtectionList&, const VolumeProtectionList&) = default;
};

struct RecoverVolumeOptions {
  std::string agent{};       // Considers only volumes of this agent, which may be lost.
  std::string id{};          // Considers only the volume with this `VolumeProtection::id`.
  WallTime at{};             // Skips backups that were taken after this time.
  std::string to{};          // The agent that gets lost volumes. Default: the best that has room.
  bool allow_empty = false;  // Lost volumes of the same tasks start empty if they have no backup.
  bool force = false;        // Also replaces volumes that are not lost, and ends their tasks.
  // As in `ChangeOptions`.
  std::string idempotency_key{};
  bool dry_run = false;  // Only checks, and yields what would be done.
  // Restores one volume as a new one with this name. The volume itself and its tasks are untouched.
  std::string new_name{};
  WallTime not_before{};     // Fails rather than restore a backup from before this time.
  bool allow_older = false;  // Skips backups that are damaged, or whose holder is away.
  // These volumes of the same tasks start empty if no backup can be used now.
  std::vector<std::string> allow_empty_for{};
  ReplicaRestore replicas = ReplicaRestore::ask;  // Applies to services with several instances.
  std::optional<std::uint32_t> copy_from{};  // For `copy`. Default: the first connected instance.
  CLUSTER_FIELDS(agent, id, at, to, allow_empty, force, idempotency_key, dry_run, new_name,
                 not_before, allow_older, allow_empty_for, replicas, copy_from)
  friend bool operator==(const RecoverVolumeOptions&, const RecoverVolumeOptions&) = default;
};

struct CancelRestoreOptions {
  std::string agent{};  // Considers only restores of this agent's volumes.
  std::string key{};    // Considers only the restore with this `VolumeRestoreInfo::key`.
  CLUSTER_FIELDS(agent, key)
};

struct RemoveRecoveryPointsOptions {
  std::string id{};  // Considers only the volume with this `VolumeProtection::id`.
  CLUSTER_FIELDS(id)
};

}  // namespace cluster
