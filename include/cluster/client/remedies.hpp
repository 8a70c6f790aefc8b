// The remedies that `MonitoringApi::diagnose` suggests, in a form that a program can carry out
// (docs/operations/runbook.md).
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/client/recovery.hpp"
#include "cluster/client/volume_protection.hpp"
#include "cluster/fields.hpp"
#include "cluster/types.hpp"

namespace cluster {

// The comments name members of `Remedy`. Later versions may add kinds.
enum class RemedyKind : std::uint8_t {
  repair = 0,             // A person has to remove the cause, as `Finding::todo` says.
  wait = 1,               // The cluster continues by itself.
  start_machine = 2,      // Start or reconnect `agent`, `member` or the node in `directory`.
  free_space = 3,         // Make room on the disk of `agent`, `member` or `directory`.
  set_clocks = 4,         // Give all machines the right time.
  add_agent = 5,          // Join a machine that has room.
  add_master = 6,         // Join a machine as a master.
  rename_machine = 7,     // Give the machine of `agent` the host name `name`.
  reset_agent = 8,        // Move the damaged checkpoint `directory` away, and start its node.
  reactivate_agent = 9,   // Let `agent` get tasks again.
  evacuate_agent = 10,    // Drain `agent`, and move its volumes.
  remove_agent = 11,      // Declare `agent` gone.
  replace_machine = 12,   // Replace the machine of `agent` or `member`, as in `replacement`.
  move_member = 13,       // Record `address` for `member`.
  remove_member = 14,     // Remove `member`.
  replace_member = 15,    // Add a member that takes the vote of `member`.
  recover_quorum = 16,    // Make `member`, which has `directory`, the only master.
  rotate_ca = 17,         // Replace the cluster's CA.
  back_up_masters = 18,   // Set the schedule of the masters' backups again.
  schedule_backups = 19,  // Give the project `name` a backup policy.
  remove_backups = 20,    // Delete the backups of the volume with `name` and `id`.
  recover_volume = 21,    // Restore the volume `name`, with the options `recovery`.
  cancel_restore = 22,    // Cancel the restore of the volume with `name` and `id`.
  use_volume = 23,        // Let `instance` use the copy of the volume `name` on `agent`.
  empty_volume = 24,      // Let `instance` start with an empty volume `name`.
  assign_volume = 25,     // Give the volume `name` on `agent` to a role.
  remove_volume = 26,     // Delete the volume `name` on `agent`.
  stop_service = 27,      // Scale the service `name` to 0.
  raise_quota = 28,       // Raise the disk limit that applies to the volume `name`.
  set_addresses = 29,     // Give every node the masters' list `address`: "1=HOST:PORT,2=...".
};
template <>
struct Words<RemedyKind> {
  static constexpr std::array<std::string_view, 30> all{
      "repair",         "wait",           "start_machine",   "free_space",      "set_clocks",
      "add_agent",      "add_master",     "rename_machine",  "reset_agent",     "reactivate_agent",
      "evacuate_agent", "remove_agent",   "replace_machine", "move_member",     "remove_member",
      "replace_member", "recover_quorum", "rotate_ca",       "back_up_masters", "schedule_backups",
      "remove_backups", "recover_volume", "cancel_restore",  "use_volume",      "empty_volume",
      "assign_volume",  "remove_volume",  "stop_service",    "raise_quota",     "set_addresses"};
};

// Writes that a remedy gives up.
struct DataLoss {
  std::string volume{};  // Empty: changes of the masters' state that the survivor lacks.
  std::string agent{};   // This agent has or had the copy with these writes.
  WallTime after{};      // Earlier writes are kept. 0: all may be lost.
  CLUSTER_FIELDS(volume, agent, after)
  friend bool operator==(const DataLoss&, const DataLoss&) = default;
};

// One way to resolve a finding. Its kind says which arguments it has.
struct Remedy {
  RemedyKind kind = RemedyKind::repair;
  std::string name{};
  std::string id{};
  std::string instance{};
  std::string agent{};
  NodeId member{};
  std::string address{};
  std::string directory{};
  std::optional<ReplaceMachineOptions> replacement{};
  std::optional<RecoverVolumeOptions> recovery{};
  std::vector<DataLoss> losses{};  // Empty: it loses nothing.
  // The shell command for it, if there is one. A person fills in capital words, such as ROLE.
  std::string command{};
  CLUSTER_FIELDS(kind, name, id, instance, agent, member, address, directory, replacement, recovery,
                 losses, command)
  friend bool operator==(const Remedy&, const Remedy&) = default;
};

}  // namespace cluster
