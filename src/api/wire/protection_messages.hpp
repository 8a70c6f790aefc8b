// Requests about scheduled backups of volumes, on the admin lane (admin_body.hpp).
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/wire/admin_body.hpp"
#include "cluster/client/restores.hpp"
#include "cluster/client/volume_protection.hpp"

namespace cluster::wire {

// The response is VolumeProtectionList.
struct GetVolumeProtection {
  std::string name{};  // A volume, an instance or a service. Empty: all.
  CLUSTER_FIELDS(name)
  friend bool operator==(const GetVolumeProtection&, const GetVolumeProtection&) = default;
};

// Says in which state the sender has seen the volume's agent. The request fails in another one.
enum class ExpectedSource : std::uint8_t {
  any = 0,  // `force` alone lets one live replica go back.
  lost = 1,
  connected = 2,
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
  ExpectedSource source = ExpectedSource::any;
  WallTime not_before{};     // It fails if one of its backups is older.
  bool allow_older = false;  // Skips backups that are damaged, or whose holder is away.
  std::vector<std::string> allow_empty_for{};  // These start empty if no backup can be used now.
  ReplicaRestore replicas = ReplicaRestore::ask;
  std::optional<std::uint32_t> copy_from{};  // For `copy`. Default: the first connected instance.
  std::string new_name{};  // Restores only this volume, as a new one of the same project.
  CLUSTER_FIELDS(volume, id, agent, at, to, allow_empty, force, source, not_before, allow_older,
                 allow_empty_for, replicas, copy_from, new_name)
  friend bool operator==(const RecoverVolumeRequest&, const RecoverVolumeRequest&) = default;
};
// Gets the response or the refusal that the request would get, and changes nothing.
struct PlanVolumeRecovery {
  RecoverVolumeRequest request{};
  CLUSTER_FIELDS(request)
  friend bool operator==(const PlanVolumeRecovery&, const PlanVolumeRecovery&) = default;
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
  VolumeRestoreInfo restore{};
  CLUSTER_FIELDS(key, hostname, volumes, emptied, has_ended, problem, restore)
  friend bool operator==(const RecoveryStatus&, const RecoveryStatus&) = default;
};

// The response is VolumeRestoreList.
struct GetVolumeRestores {
  std::string name{};  // A volume, an instance or a service. Empty: all.
  CLUSTER_FIELDS(name)
  friend bool operator==(const GetVolumeRestores&, const GetVolumeRestores&) = default;
};
// The response is Done, also if it was cancelled already or has failed.
struct CancelVolumeRestore {
  std::string key{};
  CLUSTER_FIELDS(key)
  friend bool operator==(const CancelVolumeRestore&, const CancelVolumeRestore&) = default;
};
// Declares an agent gone, unless it is connected or returns first, or its volumes are still being
// restored. The response is Done.
struct RemoveLostAgent {
  std::string agent{};
  CLUSTER_FIELDS(agent)
  friend bool operator==(const RemoveLostAgent&, const RemoveLostAgent&) = default;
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
          .routes = {"Volumes", routes}};
}

inline RequestDescriptor descriptor_of(const RecoverVolumeRequest&) {
  static constexpr MethodRoute routes[] = {
      {.http = "POST volumes/{name}/recover",
       .call = "recover_volumes",
       .summary = "Restore a scheduled backup",
       .options = "agent id at to allow_empty force dry_run new_name not_before allow_older "
                  "allow_empty_for replicas copy_from"}};
  return {.effect = changes_despite_migration(),
          .is_json = true,
          .permission = for_object(Right::run, Right::agents),
          .routes = {"Volumes", routes}};
}

inline RequestDescriptor descriptor_of(const PlanVolumeRecovery&) {
  return {.effect = only_reads(),
          .is_json = true,
          .permission = for_object(Right::run, Right::agents),
          .part_of = "recover_volumes"};
}

inline RequestDescriptor descriptor_of(const GetVolumeRestores&) {
  static constexpr MethodRoute routes[] = {{.http = "GET volume-restores",
                                            .call = "volume_restores",
                                            .summary = "List restores of scheduled backups",
                                            .options = "name",
                                            .takes_project = true}};
  return {.effect = only_reads(),
          .is_json = true,
          .permission = for_some(Right::view, "see the restores of volumes"),
          .routes = {"Volumes", routes}};
}

inline RequestDescriptor descriptor_of(const CancelVolumeRestore&) {
  static constexpr MethodRoute routes[] = {{.http = "POST volume-restores/{name}/cancel",
                                            .call = "cancel_volume_restore",
                                            .summary = "Cancel the restore of a scheduled backup",
                                            .options = "agent key"}};
  return {.effect = changes_despite_migration(),
          .is_json = true,
          .permission = for_object(Right::run, Right::agents),
          .routes = {"Volumes", routes}};
}

inline RequestDescriptor descriptor_of(const RemoveLostAgent&) {
  return {.effect = changes_despite_migration(),
          .is_json = true,
          .permission = for_cluster(Right::agents, "declare a lost agent gone"),
          .part_of = "replace_machine"};
}

inline RequestDescriptor descriptor_of(const GetVolumeRecovery&) {
  return {.effect = only_reads(),
          .is_json = true,
          .permission = for_some(Right::view, "see the recovery of a volume"),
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
          .routes = {"Volumes", routes}};
}

// These messages, and the union members of `AdminMessage` that encode them.
using ProtectionRequests = NamedTypes<
    Named<"getVolumeProtection", GetVolumeProtection>, Named<"recoverVolume", RecoverVolumeRequest>,
    Named<"getVolumeRecovery", GetVolumeRecovery>,
    Named<"removeRecoveryPoints", RemoveRecoveryPointsRequest>,
    Named<"planVolumeRecovery", PlanVolumeRecovery>, Named<"getVolumeRestores", GetVolumeRestores>,
    Named<"cancelVolumeRestore", CancelVolumeRestore>, Named<"removeLostAgent", RemoveLostAgent>>;
using ProtectionAnswers = NamedTypes<JsonAnswer<"volumeProtection", VolumeProtectionList>,
                                     JsonAnswer<"recoveryStatus", RecoveryStatus>,
                                     JsonAnswer<"volumeRestores", VolumeRestoreList>>;
template <In<ProtectionRequests, ProtectionAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire

template <>
struct cluster::Words<cluster::wire::ExpectedSource> {
  static constexpr std::array<std::string_view, 3> all{"any", "lost", "connected"};
};
