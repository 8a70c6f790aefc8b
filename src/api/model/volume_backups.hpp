// The documents of scheduled volume backups, and of restores from them (ADR 0075).
//
// Backups belong to a volume's id. So an empty volume that takes the name of a lost one has its own
// history, and cannot push the other's backups out.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/document_kind.hpp"
#include "api/model/volume_identity.hpp"
#include "cluster/backup_policy.hpp"
#include "cluster/client/restores.hpp"

namespace cluster {

struct StoredVolumeBackup {
  std::uint64_t number = 0;  // Later backups have higher ones.
  WallTime taken_at{};
  std::string holder{};  // The agent that has it. Empty: it is `file` in S3.
  std::string file{};
  std::string secret{};
  bool is_confined = false;  // Its S3 server must not be on a blocked address.
  std::uint64_t bytes = 0;   // 0: the volume had no files.
  std::uint64_t sent_bytes = 0;
  std::vector<std::string> with{};  // The keys of the other volumes in the same snapshot.
  VolumeBackupState state = VolumeBackupState::unverified;  // As its holder has last reported it.
  std::string checksum{};
  std::uint64_t generation = 0;   // The generation of the volume at that time. 0: it is not known.
  std::uint64_t bypassed_by = 0;  // The restore of an older backup has begun this generation.
  bool is_superseded = false;     // It has expired because of newer ones, and not on request.
  bool is_left_over = false;      // Its deletion has failed.
  bool is_refused = false;        // Its deletion is not tried again until another one succeeds.
  CLUSTER_FIELDS(number, taken_at, holder, file, secret, is_confined, bytes, sent_bytes, with,
                 state, checksum, generation, bypassed_by, is_superseded, is_left_over, is_refused)
  friend bool operator==(const StoredVolumeBackup&, const StoredVolumeBackup&) = default;
};

// The point at which a restore has continued a volume from one of its backups.
struct VolumeFork {
  std::uint64_t replaced = 0;  // The generations before and after it.
  std::uint64_t generation = 0;
  std::uint64_t number = 0;  // The backup. 0: the later ones are no longer protected.
  WallTime taken_at{};
  CLUSTER_FIELDS(replaced, generation, number, taken_at)
  friend bool operator==(const VolumeFork&, const VolumeFork&) = default;
};

// Holds the notes that the leader keeps about a history, beside its backups.
struct VolumeBackupNotes {
  VolumeBackupObstacle obstacle = VolumeBackupObstacle::none;  // The kind of its `problem`.
  std::string full_agent{};
  std::string limited_role{};  // Backups were thinned for its disk limit.
  std::string leftover_problem{};
  WallTime missing_at{};      // A backup of this time has vanished, and none is newer.
  bool is_unordered = false;  // Backups on different holders may have the numbers of wrong clocks.
  bool is_early = false;      // No check has confirmed that the newest backup has a ready service.
  std::uint32_t keep = 0;     // The latest policy's.
  std::vector<VolumeFork> forks{};  // The last few, the oldest first.
  std::uint64_t last_number = 0;    // No backup that has begun has a higher number.
  CLUSTER_FIELDS(obstacle, full_agent, limited_role, leftover_problem, missing_at, is_unordered,
                 is_early, keep, forks, last_number)
  friend bool operator==(const VolumeBackupNotes&, const VolumeBackupNotes&) = default;
};

struct VolumeBackupHistory {
  std::string volume{};
  VolumeIdentity identity{};  // With the highest generation that was seen.
  std::string agent{};        // Empty: the volume was removed or replaced.
  std::string service{};
  std::optional<std::uint32_t> instance{};
  std::string holder{};                       // This agent may read the volume's snapshots.
  std::vector<StoredVolumeBackup> backups{};  // The newest first.
  std::vector<StoredVolumeBackup> expired{};  // Their files have yet to be deleted.
  std::string problem{};
  std::uint64_t restored = 0;  // The generation of the latest restore. Lower ones are stale.
  VolumeBackupNotes notes{};
  std::map<std::string, std::string> newer{};  // Fields that only newer versions know.
  CLUSTER_FIELDS(volume, identity, agent, service, instance, holder, backups, expired, problem,
                 restored, notes)
  friend bool operator==(const VolumeBackupHistory&, const VolumeBackupHistory&) = default;
};

struct RecoveredVolume {
  std::string volume{};
  VolumeIdentity identity{};  // The restored copy gets this.
  StoredVolumeBackup backup{};
  std::string origin{};  // Not empty: the files are those of the volume with this name and id.
  std::string origin_id{};
  bool is_snapshot = false;  // `backup.holder` has that volume itself, and takes a snapshot of it.
  CLUSTER_FIELDS(volume, identity, backup, origin, origin_id, is_snapshot)
  friend bool operator==(const RecoveredVolume&, const RecoveredVolume&) = default;

  const std::string& source_name() const { return origin.empty() ? volume : origin; }
  const std::string& source_id() const { return origin.empty() ? identity.id : origin_id; }
};

struct RecoveredInstance {
  std::string service{};
  std::uint32_t instance = 0;
  CLUSTER_FIELDS(service, instance)
  friend bool operator==(const RecoveredInstance&, const RecoveredInstance&) = default;
};

// Further instances of a service that go back together with the restored one, on their own agent.
struct RewoundReplicas {
  std::string agent{};
  std::vector<RecoveredVolume> volumes{};
  std::vector<std::string> emptied{};
  std::vector<RecoveredInstance> instances{};
  CLUSTER_FIELDS(agent, volumes, emptied, instances)
  friend bool operator==(const RewoundReplicas&, const RewoundReplicas&) = default;
};

// The restore of volumes that tasks use together. It stays for a while after its end.
struct VolumeRecovery {
  std::string from{};  // The ids of the agents, which are equal unless the volumes are lost.
  std::string to{};
  std::vector<RecoveredVolume> volumes{};
  std::vector<std::string> emptied{};  // These are lost, and have no backup.
  std::vector<std::string> groups{};
  std::vector<RecoveredInstance> instances{};
  bool has_arrived = false;  // The target has the files, so the records are switched.
  WallTime ended_at{};
  std::string problem{};  // Why it has failed, or waits.
  // A restore from before format 12 lacks the other fields. Then `step` stays `planned`, and
  // the target switches as soon as it has the files.
  RestoreStep step = RestoreStep::planned;
  std::uint64_t number = 0;  // Names the staged files.
  WallTime started_at{};
  std::string role{};         // The role of the requested volume.
  std::string absent{};       // The return of this agent ends the restore, unless it is decided.
  std::uint64_t began = 0;    // The first revision. A later `document_of_absence` proves nothing.
  bool has_new_name = false;  // It creates a volume, and replaces none.
  bool is_target_fixed = false;
  std::vector<std::string> failed_targets{};
  std::vector<std::string> silent_targets{};  // They were lost after the decision.
  std::vector<RewoundReplicas> replicas{};
  std::vector<std::string> expendable{};  // These of `emptied` are rebuilt, or need no backups.
  std::string reason{};                   // These two are the `TypedReason` of `problem`.
  std::map<std::string, std::string> values{};
  std::map<std::string, std::string> newer{};  // Fields that only newer versions know.
  CLUSTER_FIELDS(from, to, volumes, emptied, groups, instances, has_arrived, ended_at, problem,
                 step, number, started_at, role, absent, began, has_new_name, is_target_fixed,
                 failed_targets, silent_targets, replicas, expendable, reason, values)
  friend bool operator==(const VolumeRecovery&, const VolumeRecovery&) = default;

  bool is_active() const { return ended_at == WallTime(); }
  bool is_decided() const { return step != RestoreStep::staging && step != RestoreStep::fencing; }
};

// An empty document of this name proves that the agent has not registered since it was written,
// because a registration removes it.
inline constexpr std::string_view absence_documents = "absent/";
inline std::string document_of_absence(const std::string& agent) {
  return std::string(absence_documents) + agent;
}

// A recovery has the key of its first volume. Long names are cut to fit into that of a document.
inline std::string key_of_backups(const std::string& volume, const std::string& id = {}) {
  constexpr std::size_t name_size_max = 200;
  return volume.substr(0, name_size_max) + "/" + id;
}

std::string to_json(const VolumeBackupHistory&);
std::string to_json(const VolumeRecovery&);
Result<VolumeBackupHistory> parse_volume_backup_history(std::string_view json);
Result<VolumeRecovery> parse_volume_recovery(std::string_view json);

namespace documents {
inline constexpr DocumentKind<VolumeBackupHistory> volume_backups{
    .prefix = "volume-backups/", .decode = parse_volume_backup_history, .encode = to_json};
inline constexpr DocumentKind<VolumeRecovery> volume_recoveries{
    .prefix = "volume-recovery/", .decode = parse_volume_recovery, .encode = to_json};
}  // namespace documents

}  // namespace cluster
