// Requests of operators' tools about backups of the masters and of volumes, on the admin lane
// (admin_body.hpp). Masters know them once the state has format 10.
#pragma once

#include <string>
#include <vector>

#include "api/wire/admin_body.hpp"
#include "cluster/client/backup_schedule.hpp"
#include "cluster/client/volume_backups.hpp"

namespace cluster::wire {

// The response is BackupSchedule, or `not_found`.
struct GetBackupSchedule {
  friend bool operator==(const GetBackupSchedule&, const GetBackupSchedule&) = default;
};
// The response is BackupSchedule.
struct SetBackupScheduleRequest {
  std::string place{};
  BackupScheduleOptions settings{};
  CLUSTER_FIELDS(place, settings)
  friend bool operator==(const SetBackupScheduleRequest&,
                         const SetBackupScheduleRequest&) = default;
};
// The response is Done.
struct RemoveBackupScheduleRequest {
  friend bool operator==(const RemoveBackupScheduleRequest&,
                         const RemoveBackupScheduleRequest&) = default;
};

// The response is VolumeBackupRows.
struct GetVolumeBackups {
  friend bool operator==(const GetVolumeBackups&, const GetVolumeBackups&) = default;
};
struct VolumeBackupRows {
  std::vector<VolumeBackupInfo> rows{};  // The newest first.
  CLUSTER_FIELDS(rows)
  friend bool operator==(const VolumeBackupRows&, const VolumeBackupRows&) = default;
};
// The response is Done.
struct RecordVolumeBackupsRequest {
  std::vector<VolumeBackupInfo> added{};
  std::vector<VolumeBackupInfo> removed{};
  CLUSTER_FIELDS(added, removed)
  friend bool operator==(const RecordVolumeBackupsRequest&,
                         const RecordVolumeBackupsRequest&) = default;
};

// These messages, and the union members of `AdminMessage` that encode them.
using BackupRequests = NamedTypes<ReadOnly<"getBackupSchedule", GetBackupSchedule>,
                                  Named<"setBackupSchedule", SetBackupScheduleRequest>,
                                  Named<"removeBackupSchedule", RemoveBackupScheduleRequest>,
                                  ReadOnly<"getVolumeBackups", GetVolumeBackups>,
                                  Named<"recordVolumeBackups", RecordVolumeBackupsRequest>>;
using BackupAnswers =
    NamedTypes<Named<"backupSchedule", BackupSchedule>, Named<"volumeBackups", VolumeBackupRows>>;
template <In<BackupRequests, BackupAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire
