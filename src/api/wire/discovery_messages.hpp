// The messages with which an agent follows what its tasks can reach (docs/PROTOCOL.md#discovery).
//
// The leader sorts rows into topics by who needs them, and divides each topic into buckets. An
// agent sends the digests of its topics in `GetInstances::known`, and gets the buckets that differ.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/wire/service_messages.hpp"

namespace cluster::wire {

// The tasks of one stage of a job that hold addresses. They differ only in these.
struct AddressedTasks {
  NetworkTask task{};
  std::vector<std::uint32_t> addresses{};
  CLUSTER_FIELDS(task, addresses)
  friend bool operator==(const AddressedTasks&, const AddressedTasks&) = default;
};

struct DiscoveryRows {
  std::vector<InstanceRow> instances{};  // A group is never divided.
  std::vector<AddressedTasks> tasks{};
  std::vector<NetworkRow> network{};  // The row of an agent has either all its tasks or none.
  CLUSTER_FIELDS(instances, tasks, network)
  friend bool operator==(const DiscoveryRows&, const DiscoveryRows&) = default;
};
Bytes encode_bucket(const DiscoveryRows&);
Result<DiscoveryRows> decode_bucket(ByteView);  // No bytes are no rows.

struct DiscoveryTopic {
  std::uint64_t id = 0;
  CLUSTER_FIELDS(id)
  friend bool operator==(const DiscoveryTopic&, const DiscoveryTopic&) = default;
};

struct DiscoveryBucket {
  std::uint64_t topic = 0;
  std::uint8_t index = 0;
  std::uint64_t digest = 0;  // 0: the bucket is empty.
  Bytes rows{};              // The result of `encode_bucket`.
  CLUSTER_FIELDS(topic, index, digest, rows)
  friend bool operator==(const DiscoveryBucket&, const DiscoveryBucket&) = default;
};

struct TopicAudience {
  std::uint64_t topic = 0;
  std::vector<std::string> projects{};  // Empty: all agents get the topic.
  CLUSTER_FIELDS(topic, projects)
  friend bool operator==(const TopicAudience&, const TopicAudience&) = default;
};

struct AgentProjects {
  std::string agent{};     // Empty: every agent that is not listed.
  std::string projects{};  // The projects that it needs, each followed by a space.
  CLUSTER_FIELDS(agent, projects)
  friend bool operator==(const AgentProjects&, const AgentProjects&) = default;
};

// Another master needs this beside the buckets to answer agents.
struct MirrorUpdate {
  std::string cursor{};                    // Changes with anything that a mirror copies.
  std::vector<TopicAudience> audiences{};  // For the topics of the update's buckets.
  std::vector<AgentProjects> agents{};     // Those that have changed since the request's cursor ...
  bool has_all_agents = false;             // ... or all of them.
  bool is_held = false;  // Agents have yet to report to a new leader, so nobody may get the rows.
  CLUSTER_FIELDS(cursor, audiences, agents, has_all_agents, is_held)
  friend bool operator==(const MirrorUpdate&, const MirrorUpdate&) = default;
};

// The response to a GetInstances with an `agent`. Without a `wait`, only `digest` is set.
struct DiscoveryUpdate {
  std::uint64_t digest = 0;  // The sum for all buckets that the agent should have.
  // The leader needs the digests of these topics' buckets. Until then it sends no changes.
  std::vector<DiscoveryTopic> unknown{};
  std::vector<DiscoveryTopic> dropped{};  // The agent no longer needs these topics.
  std::vector<DiscoveryBucket> buckets{};
  std::string cluster{};   // See `InstanceRows`.
  std::uint64_t term = 0;  // The term of the leader that has made the rows; 0: unknown.
  std::optional<MirrorUpdate> mirror{};  // Only for `GetInstances::mirror`.
  CLUSTER_FIELDS(digest, unknown, dropped, buckets, cluster, term, mirror)
  friend bool operator==(const DiscoveryUpdate&, const DiscoveryUpdate&) = default;
};

using BucketDigests = std::map<std::uint8_t, std::uint64_t>;
struct KnownTopic {
  std::uint64_t topic = 0;
  std::uint64_t digest = 0;  // The sum for its buckets.
  BucketDigests buckets{};   // Empty unless the leader has asked for them.
  friend bool operator==(const KnownTopic&, const KnownTopic&) = default;
};
// These convert `GetInstances::known`. The topics are in ascending order.
std::string known_topics_text(const std::vector<KnownTopic>&);
Result<std::vector<KnownTopic>> parse_known_topics(std::string_view);

using DiscoveryAnswers = NamedTypes<Named<"discoveryUpdate", DiscoveryUpdate>>;
template <>
inline constexpr bool is_admin_body<DiscoveryUpdate> = true;

}  // namespace cluster::wire
