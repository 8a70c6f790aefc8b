// The identity and generation of a persistent volume, and the rule that decides whether a task may
// start on a copy of it.
//
// An agent stores a `VolumeIdentity` beside each volume and sends the leader a `VolumeReport`. The
// leader adds a `VolumeClaim` for each volume to the task that it sends. Agents, masters and the
// simulator compare the two with `admit_claim`.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/backup_policy.hpp"
#include "cluster/fields.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster {

// The owner of a volume that an operator has opened to all roles. No role can have this name.
inline constexpr std::string_view all_roles = "(all)";

using CsiTopology = std::map<std::string, std::string>;  // "zone" -> "a"

// Lets any agent attach an external volume without another CreateVolume.
struct CsiHandle {
  std::string driver{};  // Empty: there is no handle.
  std::string id{};
  std::map<std::string, std::string> context{};
  std::uint64_t bytes = 0;
  std::vector<CsiTopology> topology{};  // A node must be in one of these. Empty: any node.
  std::string node{};                   // The node to which it may still be attached.
  CLUSTER_FIELDS(driver, id, context, bytes, topology, node)
  friend bool operator==(const CsiHandle&, const CsiHandle&) = default;
};

struct VolumeIdentity {
  std::string id{};              // Random. Moves and restores keep it.
  std::uint64_t generation = 0;  // 0: no instance that the masters track has started on this copy.
  std::uint64_t superseded_by = 0;  // Not 0: this copy is stale, and that generation is elsewhere.
  std::string role{};               // Empty: unassigned, so every role may use it.
  WallTime created_at{};            // By the leader's clock.
  std::string inode{};              // Identifies the directory in which the agent last saw files.
  std::string creator{};  // The service or job whose task created it. Empty: it is not known.
  CLUSTER_FIELDS(id, generation, superseded_by, role, created_at, inode, creator)
  friend bool operator==(const VolumeIdentity&, const VolumeIdentity&) = default;
};

// A volume as one agent has it.
struct VolumeCopy {
  VolumeIdentity identity{};
  bool exists = false;
  std::string problem{};  // Why its files cannot be trusted, as a sentence about "it".
  CsiHandle csi{};
  CLUSTER_FIELDS(identity, exists, problem, csi)
  friend bool operator==(const VolumeCopy&, const VolumeCopy&) = default;
};

// The scheduled backups that an agent has of one volume.
struct HeldBackups {
  struct One {
    std::uint64_t number = 0;
    std::uint64_t bytes = 0;  // 0: it has no files. 1: its size is not known.
    // A backup that was stored without a checksum gets one later, and never becomes `sound`.
    VolumeBackupState state = VolumeBackupState::unverified;
    std::string checksum{};  // Empty: it has none yet.
    CLUSTER_FIELDS(number, bytes, state, checksum)
    friend bool operator==(const One&, const One&) = default;
  };
  std::string volume{};
  VolumeIdentity identity{};
  bool has_only_id = true;     // The rest of the identity, and so its role, is not known.
  std::vector<One> backups{};  // The oldest first. Empty: there is only a draft.
  std::uint64_t disk_bytes =
      0;  // The space of all backups and the draft. Shared blocks count once.
  CLUSTER_FIELDS(volume, identity, has_only_id, backups, disk_bytes)
  friend bool operator==(const HeldBackups&, const HeldBackups&) = default;
};

struct VolumeReport {
  std::map<std::string, VolumeCopy> copies{};  // By name.
  std::uint64_t last_move = 0;                 // The highest number of a move to this agent.
  bool stores_backups = false;                 // It has the volumes module, and fills `backups`.
  std::vector<std::string> others{};  // The first few snapshots and replaced copies, by name.
  // Only for 1.1.0: it equals `stores_backups`. Delete it and `stages_restores`.
  bool lists_backups = false;
  std::map<std::string, HeldBackups> backups{};  // By `key_of_backups`.
  // Backups and restores may take this much more space. Changes below a sixteenth are reported only
  // with other changes. None: it is not known.
  std::optional<std::uint64_t> free_bytes{};
  bool stages_restores = false;         // See `lists_backups`.
  std::vector<std::uint64_t> staged{};  // The restores whose files are complete and verified.
  // The volumes of which it has an unfinished copy, with the numbers of their moves.
  std::map<std::string, std::uint64_t> incoming{};
  CLUSTER_FIELDS(copies, last_move, others, stores_backups, lists_backups, backups, free_bytes,
                 stages_restores, staged, incoming)
  friend bool operator==(const VolumeReport&, const VolumeReport&) = default;
};

// Says where the files of a generation come from. Once the agent's copy has reached the generation,
// `chosen` and `empty` mean `current`, so a claim can be repeated.
enum class VolumeOrigin : std::uint8_t {
  current = 0,    // The copy has them already. Without an id, a missing volume is created.
  chosen = 1,     // A move or an operator has chosen the copy on this agent, whatever it says.
  empty = 2,      // The volume starts empty, and an earlier copy is kept under another name.
  elsewhere = 3,  // Claims only: another agent has them, so the task must not start.
};

// Describes the volume that a task expects.
struct VolumeClaim {
  std::string role{};  // The task's role. Empty: roles are not checked.
  WallTime at{};       // The time of the launch.
  std::string id{};
  std::uint64_t generation = 0;  // 0: the masters do not track the volume.
  VolumeOrigin origin = VolumeOrigin::current;
  std::string owner{};       // The volume's role according to the masters.
  bool is_transfer = false;  // The service has changed its role from `owner`, and keeps the volume.
  CsiHandle csi{};
  std::string creator{};  // The task's service or job.
  CLUSTER_FIELDS(role, at, id, generation, origin, owner, is_transfer, csi, creator)
  friend bool operator==(const VolumeClaim&, const VolumeClaim&) = default;
};
struct VolumeClaims {
  std::map<std::string, VolumeClaim> volumes{};  // By name.
  CLUSTER_FIELDS(volumes)
  friend bool operator==(const VolumeClaims&, const VolumeClaims&) = default;
};
// A task carries its claims in this label.
inline constexpr const char* volume_claims_label = "cluster.volumes";

struct VolumeAdmission {
  VolumeIdentity
      identity{};       // Must be durable before the task starts. An empty id needs a new one.
  bool is_new = false;  // The volume starts empty, and an existing copy is set aside.
};
// The error is a sentence about "it", the volume, with what to do.
Result<VolumeAdmission> admit_claim(const std::string& name, const VolumeClaim&, const VolumeCopy&);

bool may_use_volume(std::string_view role, std::string_view owner);
// Returns the copy's generation. An adopted copy counts as the first generation of its own id.
std::uint64_t generation_of(const VolumeIdentity&, std::string_view id);
// Marks the copy as stale, unless it has reached `generation`.
void supersede(VolumeIdentity&, std::uint64_t generation);
// Makes a copy that has arrived the generation `next`, unless it knows of that or a later one.
void identify(VolumeIdentity&, const VolumeIdentity& next);
// True if the restore that gives a copy the identity `wanted` has been applied to this one.
bool is_recovered(const VolumeIdentity&, const VolumeIdentity& wanted);
// Returns the identity of a restored copy. Fails if the restore must not replace `present`.
Result<VolumeIdentity> identity_after_recovery(const VolumeIdentity& present,
                                               VolumeIdentity wanted);
// True if the copy has learnt of a later generation than the one that was staged to replace it.
bool has_overtaken(const VolumeIdentity& present, const VolumeIdentity& staged);
// Names the commands with which an operator chooses a copy or accepts an empty volume.
std::string volume_choice_advice(const std::string& name);

// An agent reports these features for each CSI plug-in: that it accepts handles, and its topology.
inline constexpr const char* feature_of_csi_handles = "volumes.csi/handles";
std::string feature_of_topology(const std::string& driver, const CsiTopology::value_type& segment);

// The parsers ignore fields of later versions.
std::string to_json(const VolumeIdentity&);
std::string to_json(const VolumeReport&);
std::string to_json(const VolumeClaims&);
std::string to_json(const HeldBackups&);
Result<VolumeIdentity> parse_volume_identity(std::string_view json);
Result<VolumeReport> parse_volume_report(std::string_view json);
Result<HeldBackups> parse_held_backups(std::string_view json);
Result<VolumeClaims> parse_volume_claims(std::string_view json);

}  // namespace cluster

template <>
struct cluster::Words<cluster::VolumeOrigin> {
  static constexpr std::array<std::string_view, 4> all{"current", "chosen", "empty", "elsewhere"};
};
