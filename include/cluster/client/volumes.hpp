// The records with which a `Client` manages persistent volumes. Options name
// an agent by its id or host name.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/client/tasks.hpp"
#include "cluster/client/volume_protection.hpp"
#include "cluster/fields.hpp"
#include "cluster/types.hpp"

namespace cluster {

enum class VolumeState : std::uint8_t {
  unused,
  in_use,
  reserved,   // It belongs to a framework's reservation.
  needed,     // An instance will return to it.
  left_over,  // Its instance uses another copy, or it is stale.
  conflict,   // It is not known which copy is the newest; see `VolumeApi::use`.
  no_answer,  // Its agent has not responded, so only its name, agent and instance are known.
  kept,       // The current copy of an instance that is not wanted at present.
  incoming,   // A move or a migration has brought it, and has not finished.
};
template <>
struct Words<VolumeState> {
  static constexpr std::array<std::string_view, 9> all{"unused",    "in_use",    "reserved",
                                                       "needed",    "left_over", "conflict",
                                                       "no_answer", "kept",      "incoming"};
};

// One copy of a volume on one agent.
struct VolumeInfo {
  std::string name{};
  std::string agent{};
  std::string hostname{};
  std::string service{};  // Empty: no service is known to use it.
  std::optional<std::uint32_t> instance{};
  VolumeState state = VolumeState::unused;
  std::uint64_t bytes = 0;
  std::uint64_t bytes_max = 0;  // 0: no limit.
  WallTime used_at{};
  std::uint32_t tasks = 0;  // How many use it now.
  std::string driver{};     // The CSI plug-in that provides it. Empty: it is on the agent's disk.
  std::string id{};         // Its id at the plug-in.
  std::string problem{};    // Why tasks cannot use it.
  std::string role{};       // Empty: it is unassigned.
  std::uint64_t generation = 0;
  bool is_stale = false;      // Another agent has a newer generation.
  std::string snapshot_of{};  // The volume on the same agent whose name this one extends.
  std::string creator{};      // The service or job whose task created it. Empty: it is not known.
  WallTime created_at{};      // 0: it is not known.
  WallTime backed_up_at{};    // The time of its last good scheduled backup. 0: it has none.
  CLUSTER_FIELDS(name, agent, hostname, service, instance, state, bytes, bytes_max, used_at, tasks,
                 driver, id, problem, role, generation, is_stale, snapshot_of, creator, created_at,
                 backed_up_at)
};

struct VolumeList {
  std::vector<VolumeInfo> volumes{};
  std::vector<SkippedAgent> skipped{};
  std::vector<std::string> warnings{};
  std::vector<VolumeBackupSpace> backup_space{};  // The agents that have scheduled backups.
  CLUSTER_FIELDS(volumes, skipped, warnings, backup_space)
};

struct VolumeLookupOptions {
  std::string agent{};  // Considers only this agent. Several may have volumes of the same name.
  // As in `ChangeOptions`, for the calls that change a volume.
  std::string idempotency_key{};
  CLUSTER_FIELDS(agent, idempotency_key)
};

// Names a volume that a call has created, changed or removed.
struct VolumeRef {
  std::string name{};
  std::string agent{};  // Empty: it is not chosen yet.
  std::string hostname{};
  std::string instance{};     // "db.0". Empty: no instance has it.
  std::string snapshot_id{};  // Only for a snapshot that a CSI plug-in keeps.
  CLUSTER_FIELDS(name, agent, hostname, instance, snapshot_id)
};

struct UseVolumeOptions {
  std::string agent{};     // The agent that has the chosen copy.
  bool empty = false;      // Replaces `agent`: the instance starts with an empty volume.
  std::string instance{};  // "db.0", if several instances have a volume of this name.
  CLUSTER_FIELDS(agent, empty, instance)
};

struct MoveVolumeOptions {
  std::string to{};  // Default: the best agent that has room.
  CLUSTER_FIELDS(to)
};

enum class VolumeMoveState : std::uint8_t {
  placing,  // The masters choose an agent.
  copying,  // The instance still runs.
  stopping,
  finishing,  // The last difference is copied.
  done,
};
template <>
struct Words<VolumeMoveState> {
  static constexpr std::array<std::string_view, 5> all{"placing", "copying", "stopping",
                                                       "finishing", "done"};
};

// The move of an instance with all its volumes.
struct VolumeMoveInfo {
  std::string service{};
  std::uint32_t instance = 0;
  std::string volume{};  // One of those that move.
  std::string from{};    // The ids of the agents.
  std::string to{};
  VolumeMoveState state = VolumeMoveState::placing;
  CLUSTER_FIELDS(service, instance, volume, from, to, state)
};

}  // namespace cluster
