// The masters: their status, their membership and their backups, for `Client`.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/client/certificate_expiry.hpp"
#include "cluster/fields.hpp"
#include "cluster/members.hpp"
#include "cluster/node_status.hpp"
#include "cluster/types.hpp"

namespace cluster {

// A member, as one master sees it.
struct MasterPeer {
  NodeId id{};
  Endpoint endpoint{};
  bool is_reachable = true;  // That master has recently heard from it.
  std::int64_t clock_offset_seconds =
      0;  // Its clock minus that master's. 0: under 2 s, or unknown.
  // It does not answer at `endpoint`, but calls from the host of this HOST:PORT. Usually empty.
  std::string seen_at{};
  CLUSTER_FIELDS(id, endpoint, is_reachable, clock_offset_seconds, seen_at)
  friend bool operator==(const MasterPeer&, const MasterPeer&) = default;
};

// The report of one master about itself.
struct MasterInfo {
  Endpoint endpoint{};
  bool is_up = false;     // It has responded. Otherwise only `endpoint` and `problem` are set.
  std::string problem{};  // Why it has not responded, or that a follower had to forward to it.
  NodeId id{};
  ClusterUid cluster{};
  bool is_leader = false;  // It leads, and no other master leads with a higher term.
  NodeId leader{};         // The leader that it knows. 0: none.
  std::uint64_t term = 0;
  std::uint64_t log_end = 0;  // As far as it knows, positions below this one are committed.
  std::uint64_t applied = 0;
  std::uint64_t digest = 0;  // The checksum of its state at `applied`.
  std::vector<MasterPeer> members{};
  std::string version{};
  std::int64_t pid = 0;
  std::string http{};                       // Where it serves HTTP. Empty: nowhere.
  std::vector<std::string> missing_keys{};  // Stored secrets need these keys, and it lacks them.
  std::optional<CertificateExpiry> certificate{};  // None: unknown, or it uses no TLS.
  std::vector<std::string> missing_features{};     // Its program was built without these.
  std::vector<std::string> needed_features{};      // Stored objects use these of the missing ones.
  std::int64_t clock_offset_seconds =
      0;                       // Its clock minus this client's. 0: under 2 s, or unknown.
  std::string disk_problem{};  // Says that its disk hangs or has failed. Empty: it works.
  CLUSTER_FIELDS(endpoint, is_up, problem, id, cluster, is_leader, leader, term, log_end, applied,
                 digest, members, version, pid, http, missing_keys, certificate, missing_features,
                 needed_features, clock_offset_seconds, disk_problem)
  friend bool operator==(const MasterInfo&, const MasterInfo&) = default;
};

struct MasterListOptions {
  Duration response_timeout = std::chrono::seconds(3);  // Then a master counts as down.
  std::vector<Endpoint> endpoints{};  // Asks exactly these, in this order. Default: all members.
  CLUSTER_FIELDS(response_timeout, endpoints)
};

struct MembershipInfo {
  std::vector<MemberInfo> members{};
  NodeId leader{};  // 0: there is none, so the progress of the members may be out of date.
  CLUSTER_FIELDS(members, leader)
  friend bool operator==(const MembershipInfo&, const MembershipInfo&) = default;
};

struct NewMemberOptions {
  bool is_witness = false;  // A witness votes at once, stores no data and never leads.
  CLUSTER_FIELDS(is_witness)
};

struct NewMember {
  NodeId id{};
  Endpoint endpoint{};
  MemberRole role = MemberRole::learner;
  std::string join_token{};  // The new master starts with this. It is valid once.
  CLUSTER_FIELDS(id, endpoint, role, join_token)
  friend bool operator==(const NewMember&, const NewMember&) = default;
};

struct MemberAddress {
  NodeId id{};
  Endpoint endpoint{};
  CLUSTER_FIELDS(id, endpoint)
};

// All parts take effect together. To replace 2 by 4, promote 4 and remove 2.
struct MemberChange {
  std::vector<NodeId> promote{};  // Learners that become voters.
  std::vector<NodeId> remove{};
  std::vector<MemberAddress> move{};  // Members with their new endpoints.
  Duration catch_up_timeout{};        // How long to wait for learners that are behind.
  CLUSTER_FIELDS(promote, remove, move, catch_up_timeout)
};

// Describes a file with the whole state of the masters. It does not contain the key of secrets.
struct MasterBackup {
  ClusterUid cluster{};
  NodeId member{};                // The master from which it was taken.
  std::uint64_t first = 0;        // Its first log entry; earlier ones are in its snapshot.
  std::uint64_t end = 0;          // It has everything before this position.
  std::uint64_t decided_end = 0;  // Entries from here on may not have been committed.
  std::uint64_t term = 0;
  WallTime taken_at{};
  std::uint64_t snapshot_bytes = 0;
  std::uint64_t file_bytes = 0;
  // The ids of the secrets keys that a restore needs. None: the master cannot tell.
  std::optional<std::vector<std::string>> secrets_keys{};
  CLUSTER_FIELDS(cluster, member, first, end, decided_end, term, taken_at, snapshot_bytes,
                 file_bytes, secrets_keys)
  friend bool operator==(const MasterBackup&, const MasterBackup&) = default;
};

}  // namespace cluster
