// The records with which a `Client` (cluster/client.hpp) replaces a lost machine and recovers a
// lost quorum. docs/concepts/recovery.md describes both.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "cluster/fields.hpp"
#include "cluster/types.hpp"

namespace cluster {

struct ReplaceMachineOptions {
  bool dry_run = false;      // Only yields what would be done.
  bool allow_empty = false;  // Gives up volumes that have no backup. Their services start empty.
  Duration ready_timeout = std::chrono::minutes(10);  // 0: does not wait for the services.
  CLUSTER_FIELDS(dry_run, allow_empty, ready_timeout)
};

struct LostVolumeInfo {
  std::string name{};
  std::string service{};    // Empty: no service uses it.
  WallTime backed_up_at{};  // Later writes are lost. 0: it has no backup.
  CLUSTER_FIELDS(name, service, backed_up_at)
};

// Describes what was left of a lost machine when the call began.
struct MachineReplacement {
  std::string hostname{};
  std::string agent{};  // Empty: it had none.
  NodeId member{};      // 0: it has no master, or that is removed already.
  std::vector<LostVolumeInfo> volumes{};
  std::vector<std::string> services{};  // These had tasks or volumes on it.
  std::vector<std::string> warnings{};
  CLUSTER_FIELDS(hostname, agent, member, volumes, services, warnings)
};

struct RecoverQuorumOptions {
  bool dry_run = false;  // Only checks. The node may be running then.
  // Continues although another survivor has a longer log, or another cluster has a member's
  // address.
  bool force = false;
  CLUSTER_FIELDS(dry_run, force)
};

struct QuorumRecovery {
  bool is_needed = false;  // False: the member is the only voter already, so nothing changes.
  NodeId member{};
  std::vector<NodeId> removed{};  // The other members.
  std::uint64_t log_end = 0;      // Changes from this position on are lost.
  std::string former_log{};       // This directory keeps the log as it was. Empty in a dry run.
  CLUSTER_FIELDS(is_needed, member, removed, log_end, former_log)
};

}  // namespace cluster
