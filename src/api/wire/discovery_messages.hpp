// The messages with which an agent follows what its tasks can reach (docs/PROTOCOL.md#discovery).
//
// The leader sorts rows into topics by who needs them, and divides each topic into buckets. An
// agent sends the digests of its topics in `GetInstances::known`, and gets the buckets that differ.
#pragma once

#include <cstdint>
#include <map>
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

// The response to a GetInstances with an `agent`. Without a `wait`, only `digest` is set.
struct DiscoveryUpdate {
  std::uint64_t digest = 0;  // The sum for all buckets that the agent should have.
  // The leader needs the digests of these topics' buckets. Until then it sends no changes.
  std::vector<DiscoveryTopic> unknown{};
  std::vector<DiscoveryTopic> dropped{};  // The agent no longer needs these topics.
  std::vector<DiscoveryBucket> buckets{};
  std::string cluster{};  // See `InstanceRows`.
  CLUSTER_FIELDS(digest, unknown, dropped, buckets, cluster)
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
