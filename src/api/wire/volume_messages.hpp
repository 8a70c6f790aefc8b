// Snapshots, backups and restores of volumes, on the admin lane of agents (admin_body.hpp).
//
// The agent runs an operation and owns its temporary files. The client carries the bytes, and lets
// the operation enter each phase, so that several agents can act at one moment. If the client
// disconnects or falls silent before it has allowed `finished`, the agent undoes the operation.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "api/wire/admin_body.hpp"
#include "cluster/fields.hpp"
#include "cluster/task.hpp"
#include "cluster/types.hpp"

namespace cluster::wire {

// Only for 1.1.0: its agents expect VolumeOperationStatus instead of Done for a probe with this
// `session`. Delete it with the two responses to it.
inline constexpr std::uint64_t probe_of_moves = 1;

enum class VolumeOperationKind : std::uint8_t {
  copy = 0,             // Copies each volume to its `target` on the same agent.
  backup = 1,           // Sends an archive of each volume, while no task uses it.
  snapshot_backup = 2,  // Sends the archives of temporary snapshots.
  restore = 3,          // Receives an archive for each volume, and switches all together.
  restore_dump = 4,     // Receives one file, and runs `command` in the task with it as input.
  // These two copy one volume to another agent in passes (agentlib/volumes/sync/sync_stream.hpp).
  send_changes = 5,
  receive_changes = 6,
  // The rest is for scheduled backups, and needs `VolumeReport::stores_backups`.
  capture = 7,       // Keeps snapshots for `send_backup` while it is `captured`.
  send_backup = 8,   // Like `send_changes`, for such a snapshot or a stored backup.
  store_backup = 9,  // Pulls each part from its peer, and sends the number of bytes that this took.
  recover = 10,      // Like `restore`, but sets identities, and pulls the parts with a `backup`.
  retired_11 = 11,
  remove_backup = 12,  // Deletes only `backup`.
  // These split `recover` for the restore with the number `move`, and may be repeated.
  stage = 13,  // It first sends one message, which is empty if it needs no archives.
  activate = 14,
  discard = 15,  // It has no parts.
};
constexpr VolumeOperationKind last_value(VolumeOperationKind) {
  return VolumeOperationKind::discard;
}

enum class VolumePhase : std::uint8_t {
  started = 0,   // The request is valid, and the disk has space. A restore now takes its data.
  prepared = 1,  // Data is verified and staged, or copied once. No task has been affected.
  frozen = 2,    // The tasks are paused or stopped.
  captured = 3,  // Snapshots are complete, and paused tasks run again. A backup now sends its data.
  finished = 4,
};
constexpr VolumePhase last_value(VolumePhase) { return VolumePhase::finished; }

struct VolumePart {
  std::string volume;
  std::string target{};  // For `copy`, and for a restore under another name.
  // These are for restores.
  std::uint64_t size = 0;
  std::string sha256{};          // Empty: size and checksum are unknown.
  std::uint64_t disk_bytes = 0;  // The space that the unpacked files need; 0: unknown.
  std::string role{};            // A new volume gets this role.
  // These are for scheduled backups.
  std::string identity{};    // A `VolumeIdentity` as JSON.
  std::uint64_t backup = 0;  // The number of a backup.
  std::string peer{};        // The address of the agent that has it. Empty: this one.
  std::string peer_agent{};
  std::string target_identity{};
  CLUSTER_FIELDS(volume, target, size, sha256, disk_bytes, role, identity, backup, peer, peer_agent,
                 target_identity)
  friend bool operator==(const VolumePart&, const VolumePart&) = default;
};

// The response is Done.
struct StartVolumeOperation {
  std::uint64_t operation = 0;  // A random number, which is valid on this connection.
  VolumeOperationKind kind = VolumeOperationKind::copy;
  std::vector<VolumePart> parts{};
  bool replaces = false;     // The volumes that it writes may exist already.
  bool stops_tasks = false;  // Otherwise it fails if it needs a volume that is in use.
  FrameworkId framework{};
  TaskId task{};
  std::vector<std::string> command{};
  std::uint64_t move = 0;  // `receive_changes` fills the copy of this move (`ChangeVolume`).
  CLUSTER_FIELDS(operation, kind, parts, replaces, stops_tasks, framework | may_be_empty,
                 task | may_be_empty, command, move)
  friend bool operator==(const StartVolumeOperation&, const StartVolumeOperation&) = default;
};

enum class VolumeStep : std::uint8_t {
  keep_alive = 0,
  advance = 1,  // Allows `phase`, and waits for it.
  read = 2,     // Parts travel in order, and empty data ends each.
  write = 3,
  close = 4,  // Cancels the operation if that is still possible, and waits for its cleanup.
};
constexpr VolumeStep last_value(VolumeStep) { return VolumeStep::close; }

// The response is VolumeOperationStatus within a few seconds, or the operation's failure.
struct StepVolumeOperation {
  std::uint64_t operation = 0;
  VolumeStep step = VolumeStep::keep_alive;
  VolumePhase phase = VolumePhase::started;
  Bytes data{};
  // Not 0: the position among the numbered reads, or among the numbered writes, of which several
  // may be open. If one is not done, neither are the later ones, so all must be sent again.
  std::uint64_t number = 0;
  CLUSTER_FIELDS(operation, step, phase, data, number)
  friend bool operator==(const StepVolumeOperation&, const StepVolumeOperation&) = default;
};

struct VolumeOperationStatus {
  bool is_done = false;  // False: send the same step again.
  Bytes data{};
  // The space of an archive's files; 0: there are none.
  std::uint64_t disk_bytes = 0;
  Bytes output{};  // New text for the user.
  Bytes error{};
  std::uint32_t window = 0;  // So many numbered reads may be open, and as many writes.
  CLUSTER_FIELDS(is_done, data, disk_bytes, output, error, window)
  friend bool operator==(const VolumeOperationStatus&, const VolumeOperationStatus&) = default;
};

inline RequestDescriptor descriptor_of(const StartVolumeOperation&) {
  static constexpr MethodRoute routes[] = {{.http = "POST volumes/{source}/snapshot",
                                            .call = "snapshot_volumes",
                                            .summary = "Take a snapshot",
                                            .options = "name agent"}};
  return {.effect = changes_despite_migration(),
          .permission = for_object(Right::run, Right::agents),
          .routes = {"Volumes", routes}};
}

inline RequestDescriptor descriptor_of(const StepVolumeOperation&) {
  return {.effect = changes_despite_migration().unaudited("its start is"),
          .permission = for_object(),
          .part_of = "snapshot_volumes"};
}

// These messages, and the union members of `AdminMessage` that encode them.
using VolumeRequests = NamedTypes<Named<"startVolumeOperation", StartVolumeOperation>,
                                  Named<"stepVolumeOperation", StepVolumeOperation>>;
using VolumeAnswers = NamedTypes<Named<"volumeOperationStatus", VolumeOperationStatus>>;
template <In<VolumeRequests, VolumeAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire
