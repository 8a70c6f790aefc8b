// The records with which a `Client` (cluster/client.hpp) lists and restores the backups that the
// cluster takes by a `VolumeBackupPolicy`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/backup_policy.hpp"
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
  CLUSTER_FIELDS(taken_at, place, bytes, sent_bytes, is_available)
  friend bool operator==(const VolumeRecoveryPoint&, const VolumeRecoveryPoint&) = default;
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
  std::string problem{};  // Why the latest attempt has failed.
  CLUSTER_FIELDS(name, id, agent, service, instance, policy, points, backed_up_at, problem)
  friend bool operator==(const VolumeProtection&, const VolumeProtection&) = default;
};

struct VolumeProtectionList {
  std::vector<VolumeProtection> volumes{};
  CLUSTER_FIELDS(volumes)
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
  CLUSTER_FIELDS(agent, id, at, to, allow_empty, force, idempotency_key)
};

struct RemoveRecoveryPointsOptions {
  std::string id{};  // Considers only the volume with this `VolumeProtection::id`.
  CLUSTER_FIELDS(id)
};

}  // namespace cluster
