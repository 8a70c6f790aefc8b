// Requests of operators' tools about scheduled backups of the masters, on the admin lane
// (admin_body.hpp). Masters know them once the state has format 10.
#pragma once

#include <string>

#include "cluster/client/backup_schedule.hpp"
#include "wire/admin_body.hpp"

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

// These messages, and the union members of `AdminMessage` that encode them.
using BackupRequests = NamedTypes<ReadOnly<"getBackupSchedule", GetBackupSchedule>,
                                  Named<"setBackupSchedule", SetBackupScheduleRequest>,
                                  Named<"removeBackupSchedule", RemoveBackupScheduleRequest>>;
using BackupAnswers = NamedTypes<Named<"backupSchedule", BackupSchedule>>;
template <In<BackupRequests, BackupAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire
