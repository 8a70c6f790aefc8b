// The requests that each optional feature handles. All others belong to the core, including all
// that agents need to start tasks and to keep their rules current.
#pragma once

#include <optional>

#include "api/model/feature_set.hpp"
#include "api/wire/admin_messages.hpp"

namespace cluster::operators {

using RequestsOfServices = TypeList<wire::GetServices, wire::ChangeServiceRequest,
                                    wire::PlanRequest, wire::GetVersionDiff>;
using RequestsOfSchedules = wire::ScheduleRequests;
using RequestsOfImages = TypeList<wire::HoldImage>;
using RequestsOfBackups = TypeList<wire::GetBackupSchedule, wire::SetBackupScheduleRequest,
                                   wire::RemoveBackupScheduleRequest>;
using RequestsOfVolumes =
    TypeList<wire::GetVolumeBackups, wire::RecordVolumeBackupsRequest, wire::GetVolumeProtection,
             wire::RecoverVolumeRequest, wire::GetVolumeRecovery, wire::RemoveRecoveryPointsRequest,
             wire::PlanVolumeRecovery, wire::GetVolumeRestores, wire::CancelVolumeRestore,
             wire::RemoveLostAgent>;
using RequestsOfCa = wire::IdentityRequests;
using RequestsOfPools = wire::PoolRequests;
using RequestsOfTeams = JoinedTypes<wire::ProjectRequests, wire::TeamRequests>::List;
using RequestsOfMigration = wire::MigrationRequests;

template <class Body>
constexpr std::optional<FeatureId> feature_of_request() {
  if (In<Body, RequestsOfServices>) return FeatureId::services;
  if (In<Body, RequestsOfSchedules>) return FeatureId::schedules;
  if (In<Body, RequestsOfImages>) return FeatureId::images;
  if (In<Body, RequestsOfBackups>) return FeatureId::backups;
  if (In<Body, RequestsOfVolumes>) return FeatureId::volumes;
  if (In<Body, RequestsOfCa>) return FeatureId::ca;
  if (In<Body, RequestsOfPools>) return FeatureId::pools;
  if (In<Body, RequestsOfTeams>) return FeatureId::teams;
  if (In<Body, RequestsOfMigration>) return FeatureId::migration;
  return std::nullopt;
}

}  // namespace cluster::operators
