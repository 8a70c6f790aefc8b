// Requests about scheduled backups of volumes, on the admin lane (admin_body.hpp).
#pragma once

#include <string>
#include <vector>

#include "api/wire/admin_body.hpp"
#include "cluster/client/volume_protection.hpp"

namespace cluster::wire {

// The response is VolumeProtectionList.
struct GetVolumeProtection {
  std::string name{};  // A volume, an instance or a service. Empty: all.
  CLUSTER_FIELDS(name)
  friend bool operator==(const GetVolumeProtection&, const GetVolumeProtection&) = default;
};

// Begins to restore a volume, and those that must come with it. The response is RecoveryStatus,
// also if that is under way already.
struct RecoverVolumeRequest {
  std::string volume{};
  std::string id{};
  std::string agent{};  // It fails with `conflict` unless this is `VolumeProtection::agent`.
  WallTime at{};
  std::string to{};
  bool allow_empty = false;
  bool force = false;
  CLUSTER_FIELDS(volume, id, agent, at, to, allow_empty, force)
  friend bool operator==(const RecoverVolumeRequest&, const RecoverVolumeRequest&) = default;
};
// The response is RecoveryStatus.
struct GetVolumeRecovery {
  std::string key{};
  CLUSTER_FIELDS(key)
  friend bool operator==(const GetVolumeRecovery&, const GetVolumeRecovery&) = default;
};
struct RecoveryStatus {
  std::string key{};
  std::string hostname{};
  std::vector<VolumeProtection> volumes{};  // With their target, and the time of their backup.
  std::vector<std::string> emptied{};
  bool has_ended = false;
  std::string problem{};
  CLUSTER_FIELDS(key, hostname, volumes, emptied, has_ended, problem)
  friend bool operator==(const RecoveryStatus&, const RecoveryStatus&) = default;
};

// The response is Done.
struct RemoveRecoveryPointsRequest {
  std::string volume{};
  std::string id{};
  CLUSTER_FIELDS(volume, id)
  friend bool operator==(const RemoveRecoveryPointsRequest&,
                         const RemoveRecoveryPointsRequest&) = default;
};

inline RequestDescriptor descriptor_of(const GetVolumeProtection&) {
  static constexpr MethodRoute routes[] = {{.http = "GET volume-protection",
                                            .call = "volume_protection",
                                            .summary = "List scheduled backups of volumes",
                                            .options = "name",
                                            .takes_project = true}};
  return {.effect = only_reads(),
          .is_json = true,
          .permission = for_some(Right::view, "see backups of volumes"),
          .format = 11,
          .routes = {"Volumes", routes}};
}

inline RequestDescriptor descriptor_of(const RecoverVolumeRequest&) {
  static constexpr MethodRoute routes[] = {{.http = "POST volumes/{name}/recover",
                                            .call = "recover_volumes",
                                            .summary = "Restore a scheduled backup",
                                            .options = "agent id at to allow_empty force"}};
  return {.effect = changes_despite_migration(),
          .is_json = true,
          .permission = for_object(Right::run, Right::agents),
          .format = 11,
          .routes = {"Volumes", routes}};
}

inline RequestDescriptor descriptor_of(const GetVolumeRecovery&) {
  return {.effect = only_reads(),
          .is_json = true,
          .permission = for_some(Right::view, "see the recovery of a volume"),
          .format = 11,
          .part_of = "recover_volumes"};
}

inline RequestDescriptor descriptor_of(const RemoveRecoveryPointsRequest&) {
  static constexpr MethodRoute routes[] = {{.http = "POST volume-protection/{name}/remove",
                                            .call = "remove_recovery_points",
                                            .summary = "Delete the scheduled backups of a volume",
                                            .options = "id"}};
  return {.effect = changes_despite_migration(),
          .is_json = true,
          .permission = for_object(Right::run, Right::agents),
          .format = 11,
          .routes = {"Volumes", routes}};
}

// These messages, and the union members of `AdminMessage` that encode them.
using ProtectionRequests = NamedTypes<Named<"getVolumeProtection", GetVolumeProtection>,
                                      Named<"recoverVolume", RecoverVolumeRequest>,
                                      Named<"getVolumeRecovery", GetVolumeRecovery>,
                                      Named<"removeRecoveryPoints", RemoveRecoveryPointsRequest>>;
using ProtectionAnswers = NamedTypes<JsonAnswer<"volumeProtection", VolumeProtectionList>,
                                     JsonAnswer<"recoveryStatus", RecoveryStatus>>;
template <In<ProtectionRequests, ProtectionAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire
