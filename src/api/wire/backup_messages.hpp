// Requests of operators' tools about backups of the masters and of volumes, on the admin lane
// (admin_body.hpp).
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

inline RequestDescriptor descriptor_of(const GetBackupSchedule&) {
  static constexpr MethodRoute routes[] = {
      {.http = "GET backup-schedule",
       .call = "backup_schedule",
       .summary = "Describe the schedule of backups",
       .note = "It includes the result of the latest attempt."}};
  return {.effect = only_reads(),
          .permission = for_cluster(Right::view, "see the schedule of backups"),
          .routes = {"Masters", routes}};
}

inline RequestDescriptor descriptor_of(const SetBackupScheduleRequest&) {
  static constexpr MethodRoute routes[] = {
      {.http = "POST backup-schedule",
       .call = "set_backup_schedule",
       .summary = "Schedule backups to S3",
       .note = "`place` is s3://BUCKET/PATH/. A directory of the masters cannot be set over HTTP.",
       .options = "schedule time_zone keep credentials_secret"}};
  return {.effect = changes_despite_migration(),
          .permission = for_cluster(Right::members),
          .routes = {"Masters", routes}};
}

inline RequestDescriptor descriptor_of(const RemoveBackupScheduleRequest&) {
  static constexpr MethodRoute routes[] = {{.http = "POST backup-schedule/remove",
                                            .call = "remove_backup_schedule",
                                            .summary = "End the scheduled backups"}};
  return {.effect = changes_despite_migration(),
          .permission = for_cluster(Right::members, "remove the schedule of backups"),
          .routes = {"Masters", routes}};
}

inline RequestDescriptor descriptor_of(const GetVolumeBackups&) {
  static constexpr MethodRoute routes[] = {{.http = "GET volume-backups",
                                            .call = "volume_backups",
                                            .summary = "List recorded backups of volumes",
                                            .options = "name",
                                            .takes_project = true}};
  return {.effect = only_reads(),
          .permission = for_some(Right::view, "see backups of volumes"),
          .routes = {"Volumes", routes}};
}

inline RequestDescriptor descriptor_of(const RecordVolumeBackupsRequest&) {
  static constexpr MethodRoute routes[] = {
      {.http = "POST volume-backups/{name}/forget",
       .call = "forget_volume_backup",
       .summary = "Remove the record of a backup",
       .note = "A dump needs `exec` for its service instead."}};
  return {.effect = changes_despite_migration(),
          .permission = for_object(Right::run, Right::agents),
          .routes = {"Volumes", routes}};
}

// These messages, and the union members of `AdminMessage` that encode them.
using BackupRequests = NamedTypes<Named<"getBackupSchedule", GetBackupSchedule>,
                                  Named<"setBackupSchedule", SetBackupScheduleRequest>,
                                  Named<"removeBackupSchedule", RemoveBackupScheduleRequest>,
                                  Named<"getVolumeBackups", GetVolumeBackups>,
                                  Named<"recordVolumeBackups", RecordVolumeBackupsRequest>>;
using BackupAnswers =
    NamedTypes<Named<"backupSchedule", BackupSchedule>, Named<"volumeBackups", VolumeBackupRows>>;
template <In<BackupRequests, BackupAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire
