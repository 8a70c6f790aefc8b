// Sorts the rows that agents follow into topics and buckets (api/wire/discovery_messages.hpp).
// Pure.
//
// Ids and digests depend only on the rows, so every leader arrives at the same ones.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "api/wire/discovery_messages.hpp"

namespace cluster::operators {

// The projects whose followers get a topic. Empty: all agents get it.
using Audience = std::set<std::string>;
// An agent that follows this gets all topics.
inline constexpr const char* every_project = "*";

using SharedRows = std::shared_ptr<const wire::DiscoveryRows>;

// One version of a bucket. It is encoded once for all agents, by one thread at a time.
class BucketContents {
 public:
  explicit BucketContents(std::vector<SharedRows> parts);
  explicit BucketContents(Bytes encoded);

  std::size_t size() const { return size_; }  // The number of rows, or an estimate.
  bool is_encoded() const { return parts_.empty(); }
  const Bytes& encode();

 private:
  std::vector<SharedRows> parts_;
  std::size_t size_ = 0;
  Bytes bytes_;
};

// An update whose buckets have no rows yet.
struct PendingUpdate {
  wire::DiscoveryUpdate update{};
  std::vector<std::shared_ptr<BucketContents>> contents{};  // One for each bucket.

  wire::DiscoveryUpdate encode() const;
  bool is_deferrable() const;  // It changes no entries but deferrable ones.
};

class TopicTable {
 public:
  struct Entry {
    Audience audience{};
    std::string_view name{};  // Entries with the same name share a bucket.
    SharedRows rows{};
    std::uint64_t digest = 0;    // Describes the rows.
    bool is_deferrable = false;  // A busy master may send its changes late.
  };
  void set(const std::string& key, const Entry&);
  void erase(const std::string& key);

  // A mirror fills its table with these two instead.
  void set_bucket(const wire::DiscoveryBucket&, const Audience&);
  void erase_topic(std::uint64_t id);
  // Describes all topics. Those in `detailed` have the digests of their buckets.
  std::vector<wire::KnownTopic> describe(const std::set<std::uint64_t>& detailed) const;

  std::uint64_t revision() const { return revision_; }  // Grows with each change.
  bool has_changes() const { return !changed_.empty(); }
  // Returns the audiences of the topics that have changed since the last call.
  std::set<Audience> take_changes() { return std::exchange(changed_, {}); }

  const Audience* audience_of(std::uint64_t topic) const;  // Null: the topic is empty.
  // Returns the sorted topics for an agent that follows these projects.
  std::vector<std::uint64_t> topics_for(const std::vector<const std::string*>& projects) const;
  std::vector<std::uint64_t> all_topics() const;  // Sorted.
  std::uint64_t digest_of(const std::vector<std::uint64_t>& topics) const;
  // Returns what leads from `known` to the present contents of `topics`.
  PendingUpdate update_for(const std::vector<std::uint64_t>& topics,
                           const std::vector<wire::KnownTopic>& known);

 private:
  struct Place {
    std::uint64_t topic = 0;
    std::uint8_t index = 0;
    std::uint64_t digest = 0;
  };
  struct Bucket {
    std::map<std::string, SharedRows> entries{};
    std::uint64_t digest = 0;
    std::shared_ptr<BucketContents> contents{};  // Made when an agent needs it.
  };
  struct Topic {
    Audience audience{};
    std::uint64_t digest = 0;
    std::map<std::uint8_t, Bucket> buckets{};
    // Earlier digests, oldest first, each with the bucket that changed next.
    std::deque<std::pair<std::uint64_t, std::uint8_t>> history{};
  };
  Topic& find_or_add(std::uint64_t id, const Audience&);
  Bucket& change(Topic&, std::uint8_t index, std::uint64_t added_digest);
  static std::optional<std::set<std::uint8_t>> differing_buckets(const Topic&,
                                                                 const wire::KnownTopic&);

  std::unordered_map<std::string, Place> places_;
  std::unordered_map<std::uint64_t, Topic> topics_;
  std::unordered_map<std::string, std::set<std::uint64_t>> topics_by_project_;
  std::set<Audience> changed_;
  std::uint64_t revision_ = 0;
};

}  // namespace cluster::operators
