// Requests of operators' tools about masters: their state, the members and entries of their log,
// and users' keys (admin_body.hpp).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "api/wire/admin_body.hpp"
#include "cluster/client/certificate_expiry.hpp"
#include "cluster/fields.hpp"
#include "cluster/log.hpp"
#include "cluster/members.hpp"
#include "cluster/metrics.hpp"
#include "cluster/node_status.hpp"
#include "cluster/types.hpp"

namespace cluster::wire {

struct GetStatus {
  friend bool operator==(const GetStatus&, const GetStatus&) = default;
};
// For masters and agents. The response is MetricsAnswer.
struct GetMetrics {
  friend bool operator==(const GetMetrics&, const GetMetrics&) = default;
};
// Only for a node's own socket, at any time while the node runs. The response is NodeAnswer.
struct GetNode {
  friend bool operator==(const GetNode&, const GetNode&) = default;
};
// The response is MembersAnswer.
struct GetMembers {
  friend bool operator==(const GetMembers&, const GetMembers&) = default;
};
// The response is MembersAnswer. If this request or AddMemberRequest is sent twice, it is performed
// twice.
struct ChangeMembersRequest {
  std::vector<MemberEdit> edits;
  CLUSTER_FIELDS(edits)
  friend bool operator==(const ChangeMembersRequest&, const ChangeMembersRequest&) = default;
};
// The response is JoinTokenAnswer.
struct AddMemberRequest {
  AddMember newcomer;
  CLUSTER_FIELDS(newcomer)
  friend bool operator==(const AddMemberRequest&, const AddMemberRequest&) = default;
};
// The response is LeaderAnswer.
struct TransferLeadershipRequest {
  NodeId to;
  CLUSTER_FIELDS(to)
  friend bool operator==(const TransferLeadershipRequest&,
                         const TransferLeadershipRequest&) = default;
};

// A backup is requested in pieces from one master: its range, the bytes of its snapshot, and the
// entries after it. The response is BackupBegun.
struct BeginBackup {
  friend bool operator==(const BeginBackup&, const BeginBackup&) = default;
};
// The response is LogChunk. `not_found`: the snapshot is no longer kept; start the backup again.
struct ReadSnapshot {
  std::uint64_t id = 0;
  std::uint64_t offset = 0;
  std::uint32_t size_max = 1 << 20;
  CLUSTER_FIELDS(id, offset, size_max)
  friend bool operator==(const ReadSnapshot&, const ReadSnapshot&) = default;
};
// The response is LogEntries: the entries of [from, to) that fit into `size_max`, but at least one
// if there is any. `truncated`: they are no longer kept; start the backup again.
struct ReadEntries {
  Position from{1};
  Position to{1};
  std::uint32_t size_max = 1 << 20;
  CLUSTER_FIELDS(from, to, size_max)
  friend bool operator==(const ReadEntries&, const ReadEntries&) = default;
};

// For users' keys: a command that changes something, or a transaction that reads. The registry
// defines the bytes (src/registry/client/remote_keys.hpp). The response is KeysAnswer.
struct AskKeys {
  Bytes command;
  CLUSTER_FIELDS(command)
  friend bool operator==(const AskKeys&, const AskKeys&) = default;
};
// The response is KeyEvents, sent once there are events, or after `wait`.
struct WatchKeys {
  Bytes what;
  Duration wait{};
  CLUSTER_FIELDS(what, wait)
  friend bool operator==(const WatchKeys&, const WatchKeys&) = default;
};

struct MasterRow {
  NodeId id;
  Endpoint endpoint;
  bool reachable = true;  // The responding master has recently heard from it.
  std::optional<CertificateExpiry> certificate{};  // As it has last reported it.
  std::int64_t clock_offset_seconds = 0;           // See `MasterPeer` for both.
  std::string seen_at{};
  CLUSTER_FIELDS(id, endpoint, reachable, certificate, clock_offset_seconds, seen_at)
  friend bool operator==(const MasterRow&, const MasterRow&) = default;
};
// Describes an optional API at one master.
struct ApiListener {
  std::string name{};
  std::uint32_t port = 0;  // 0: it is disabled.
  std::string url{};       // If it is set, this master listens there, or waits for the port.
  std::string problem{};
  bool is_port_taken = false;
  CLUSTER_FIELDS(name, port, url, problem, is_port_taken)
  friend bool operator==(const ApiListener&, const ApiListener&) = default;
};
// The response is Done.
struct SetApiRequest {
  std::string name{};
  std::uint32_t port = 0;  // 0 disables the API.
  bool sets_packages = false;
  std::string packages{};
  CLUSTER_FIELDS(name, port, sets_packages, packages)
  friend bool operator==(const SetApiRequest&, const SetApiRequest&) = default;
};
struct MasterStatus {
  NodeId self;
  ClusterUid cluster;
  std::uint64_t term = 0;
  NodeId leader;
  std::uint64_t log_end = 0;  // As far as this master knows, positions below this one are chosen.
  std::uint64_t applied = 0;
  std::uint64_t digest = 0;  // The digest of its registry at `applied`.
  std::uint32_t agents = 0;
  std::uint32_t frameworks = 0;
  std::uint32_t tasks = 0;  // Tasks that have not ended.
  std::uint32_t jobs = 0;   // Active jobs.
  std::vector<MasterRow> members;
  std::string version;
  std::int64_t process = 0;
  std::string http{};  // Where it serves HTTP: "10.0.0.1:5050". Empty: nowhere.
  // The names of the keys that stored secrets need and this master does not have.
  std::vector<std::string> missing_keys{};
  std::uint32_t format = 0;         // The format of its state. 0: this version does not say.
  bool is_https = false;            // `http` uses TLS.
  std::vector<ApiListener> apis{};  // It can serve these.
  bool knows_await_reader = false;
  // The requests of receipt_messages.hpp work. Unlike `format`, this does not pass the socket of an
  // older node, which could not forward them.
  bool has_receipts = false;
  std::vector<std::string> missing_features{};  // See api/model/feature_set.hpp.
  std::vector<std::string> needed_features{};   // Stored objects use these of the missing ones.
  WallTime now{};                               // Its clock. None: this version does not say.
  std::string failure{};                        // Why its replica has stopped.
  bool is_disk_full = false;                    // That failure ends when its disk has room.
  std::vector<std::string> secrets_keys{};      // The names of those that it has, the newest first.
  // The receiver's `admin::Client` sets this to the follower through which it has got the status.
  std::string forwarder{};
  std::string disk_problem{};  // Says that its disk hangs or has failed.
  CLUSTER_FIELDS(self, cluster, term, leader, log_end, applied, digest, agents, frameworks, tasks,
                 jobs, members, version, process, http, missing_keys, format, is_https, apis,
                 knows_await_reader, has_receipts, missing_features, needed_features, now, failure,
                 is_disk_full, secrets_keys, forwarder, disk_problem)
  friend bool operator==(const MasterStatus&, const MasterStatus&) = default;
};
struct MetricsAnswer {
  Metrics metrics;
  CLUSTER_FIELDS(metrics)
  friend bool operator==(const MetricsAnswer&, const MetricsAnswer&) = default;
};
struct NodeAnswer {
  NodeStatus status;
  CLUSTER_FIELDS(status)
  friend bool operator==(const NodeAnswer&, const NodeAnswer&) = default;
};
struct MembersAnswer {
  Members members;
  NodeId leader;  // None if no leader is known.
  CLUSTER_FIELDS(members, leader)
  friend bool operator==(const MembersAnswer&, const MembersAnswer&) = default;
};
struct JoinTokenAnswer {
  JoinToken token;
  CLUSTER_FIELDS(token)
  friend bool operator==(const JoinTokenAnswer&, const JoinTokenAnswer&) = default;
};
struct LeaderAnswer {
  NodeId leader;
  std::uint64_t term = 0;
  CLUSTER_FIELDS(leader, term)
  friend bool operator==(const LeaderAnswer&, const LeaderAnswer&) = default;
};
struct BackupBegun {
  struct Snapshot {
    std::uint64_t id = 0;
    std::uint64_t size = 0;
    std::uint32_t checksum = 0;  // The CRC-32C of all its bytes.
    CLUSTER_FIELDS(id, size, checksum)
    friend bool operator==(const Snapshot&, const Snapshot&) = default;
  };
  ClusterUid cluster;
  NodeId member;
  Position first{1};  // The first entry of the backup; everything before it is in the snapshot.
  Position end{1};    // Everything before this position was decided when the request arrived.
  std::uint64_t term = 0;
  std::optional<Snapshot> snapshot;
  // The ids of the keys that a restore needs. None: the master cannot tell.
  std::optional<std::vector<std::string>> secrets_keys{};
  CLUSTER_FIELDS(cluster, member, first, end, term, snapshot, secrets_keys)
  friend bool operator==(const BackupBegun&, const BackupBegun&) = default;
};
struct LogEntries {
  std::vector<Entry> entries;
  CLUSTER_FIELDS(entries)
  friend bool operator==(const LogEntries&, const LogEntries&) = default;
};
struct KeysAnswer {
  Bytes answer;
  CLUSTER_FIELDS(answer)
  friend bool operator==(const KeysAnswer&, const KeysAnswer&) = default;
};
struct KeyEvents {
  Bytes batch;
  CLUSTER_FIELDS(batch)
  friend bool operator==(const KeyEvents&, const KeyEvents&) = default;
};

inline RequestDescriptor descriptor_of(const GetStatus&) {
  static constexpr MethodRoute routes[] = {
      {.http = "GET masters",
       .call = "masters",
       .summary = "List the masters with their status",
       .needs_leader = false},
      {.http = "GET apis", .call = "apis", .summary = "List the optional APIs"}};
  return {.effect = only_reads(), .permission = for_everybody(), .routes = {"Masters", routes}};
}

inline RequestDescriptor descriptor_of(const GetMetrics&) {
  static constexpr MethodRoute routes[] = {{.http = "GET metrics",
                                            .call = "metrics",
                                            .summary = "Collect the metrics of all processes"}};
  return {.effect = only_reads(),
          .permission = for_cluster(Right::view, "read metrics"),
          .routes = {"Monitoring", routes}};
}

inline RequestDescriptor descriptor_of(const GetNode&) {
  return {.effect = only_reads(),
          .permission = for_everybody(),
          .no_route = "only a node's own socket answers it"};
}

inline RequestDescriptor descriptor_of(const GetMembers&) {
  static constexpr MethodRoute routes[] = {{.http = "GET members",
                                            .call = "members",
                                            .summary = "List the members of the log",
                                            .needs_leader = false}};
  return {.effect = only_reads(),
          .permission = for_some(Right::view, "list members"),
          .routes = {"Masters", routes}};
}

inline RequestDescriptor descriptor_of(const ChangeMembersRequest&) {
  static constexpr MethodRoute routes[] = {{.http = "POST members/change",
                                            .call = "change_members",
                                            .summary = "Promote, remove or move members",
                                            .options = "promote remove move catch_up_timeout",
                                            .spread = "change"}};
  return {.effect = changes_despite_migration(),
          .permission = for_cluster(Right::members, "change the members"),
          .routes = {"Masters", routes}};
}

inline RequestDescriptor descriptor_of(const AddMemberRequest&) {
  static constexpr MethodRoute routes[] = {{.http = "POST members",
                                            .call = "add_member",
                                            .summary = "Add a member",
                                            .options = "is_witness"}};
  return {.effect = changes_despite_migration(),
          .permission = for_cluster(Right::members),
          .routes = {"Masters", routes}};
}

inline RequestDescriptor descriptor_of(const TransferLeadershipRequest&) {
  static constexpr MethodRoute routes[] = {{.http = "POST members/{member}/lead",
                                            .call = "transfer_leadership",
                                            .summary = "Transfer the leadership"}};
  return {.effect = changes_despite_migration(),
          .permission = for_cluster(Right::members),
          .routes = {"Masters", routes}};
}

// A backup has everything that the masters store.
inline RequestDescriptor descriptor_of(const BeginBackup&) {
  return {.effect = only_reads(), .permission = for_cluster(Right::members, "take a backup")};
}

inline RequestDescriptor descriptor_of(const ReadSnapshot&) {
  return {.effect = only_reads(),
          .permission = for_cluster(Right::members, "take a backup"),
          .part_of = "back_up_masters"};
}

inline RequestDescriptor descriptor_of(const ReadEntries&) {
  return {.effect = only_reads(),
          .permission = for_cluster(Right::members, "take a backup"),
          .part_of = "back_up_masters"};
}

// The time for a command that a master forwards to the leader.
inline constexpr Duration forwarded_commit_max = std::chrono::seconds(4);

inline RequestDescriptor descriptor_of(const AskKeys&) {
  return {.effect = changes_despite_migration().unaudited("keys are the data of applications"),
          .permission = for_cluster(Right::keys)};
}

inline RequestDescriptor descriptor_of(const WatchKeys& request) {
  return {.effect = only_reads(),
          .permission = for_cluster(Right::keys),
          .wait = request.wait + forwarded_commit_max};
}

inline RequestDescriptor descriptor_of(const SetApiRequest&) {
  static constexpr MethodRoute routes[] = {{.http = "POST apis/{name}/enable",
                                            .call = "enable_api",
                                            .summary = "Serve the API of Docker, ECS or DC/OS",
                                            .options = "port"},
                                           {.http = "POST apis/{name}/disable",
                                            .call = "disable_api",
                                            .summary = "Stop serving an optional API"}};
  return {.effect = changes_despite_migration(),
          .permission = for_cluster(Right::members),
          .routes = {"Masters", routes}};
}

// These messages, and the union members of `AdminMessage` that encode them.
using MemberRequests =
    NamedTypes<Named<"getStatus", GetStatus>, Named<"getMetrics", GetMetrics>,
               Named<"getNode", GetNode>, Named<"getMembers", GetMembers>,
               Named<"changeMembers", ChangeMembersRequest>, Named<"addMember", AddMemberRequest>,
               Named<"transferLeadership", TransferLeadershipRequest>,
               Named<"beginBackup", BeginBackup>, Named<"readSnapshot", ReadSnapshot>,
               Named<"readEntries", ReadEntries>, Named<"askKeys", AskKeys>,
               Named<"watchKeys", WatchKeys>, Named<"setApi", SetApiRequest>>;
using MemberAnswers =
    NamedTypes<Named<"masterStatus", MasterStatus>, Named<"metrics", MetricsAnswer>,
               Named<"node", NodeAnswer>, Named<"members", MembersAnswer>,
               Named<"joinToken", JoinTokenAnswer>, Named<"leader", LeaderAnswer>,
               Named<"backupBegun", BackupBegun>, Named<"logEntries", LogEntries>,
               Named<"keysAnswer", KeysAnswer>, Named<"keyEvents", KeyEvents>>;
template <In<MemberRequests, MemberAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire
