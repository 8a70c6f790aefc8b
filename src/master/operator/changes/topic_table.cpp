#include "master/operator/changes/topic_table.hpp"

#include <algorithm>

#include "base/bytes/row_hash.hpp"

namespace cluster::operators {
namespace {

constexpr std::size_t topic_history_max = 1024;
constexpr std::size_t encoded_row_size = 32;  // Typical for a compressed bucket.
// Deferrable entries have their own buckets, so a mirror recognizes them without decoding rows.
constexpr std::uint64_t prompt_buckets = 192;
constexpr std::uint64_t deferrable_buckets = 256 - prompt_buckets;

std::uint8_t bucket_of(const TopicTable::Entry& entry) {
  const std::uint64_t hash =
      registry::RowHash(registry::RowKind::instance).add(entry.name).finish()[0];
  return static_cast<std::uint8_t>(entry.is_deferrable ? prompt_buckets + hash % deferrable_buckets
                                                       : hash % prompt_buckets);
}

std::uint64_t topic_of(const Audience& audience) {
  registry::RowHash hash(registry::RowKind::role);
  for (const std::string& project : audience) hash.add(project);
  return hash.finish()[0];
}

}  // namespace

BucketContents::BucketContents(std::vector<SharedRows> parts) : parts_(std::move(parts)) {
  for (const SharedRows& part : parts_) {
    size_ += part->instances.size();
    for (const wire::AddressedTasks& tasks : part->tasks) size_ += 1 + tasks.addresses.size() / 32;
    for (const wire::NetworkRow& row : part->network) size_ += 1 + row.tasks.size();
  }
}

BucketContents::BucketContents(Bytes encoded)
    : size_(encoded.size() / encoded_row_size), bytes_(std::move(encoded)) {}

const Bytes& BucketContents::encode() {
  if (is_encoded()) return bytes_;
  wire::DiscoveryRows all;
  for (const SharedRows& part : std::exchange(parts_, {})) {
    all.instances.insert(all.instances.end(), part->instances.begin(), part->instances.end());
    all.tasks.insert(all.tasks.end(), part->tasks.begin(), part->tasks.end());
    all.network.insert(all.network.end(), part->network.begin(), part->network.end());
  }
  return bytes_ = wire::encode_bucket(all);
}

wire::DiscoveryUpdate PendingUpdate::encode() const {
  wire::DiscoveryUpdate whole = update;
  for (std::size_t i = 0; i < contents.size(); ++i) whole.buckets[i].rows = contents[i]->encode();
  return whole;
}

bool PendingUpdate::is_deferrable() const {
  return update.unknown.empty() && update.dropped.empty() &&
         std::ranges::all_of(update.buckets,
                             [](const auto& one) { return one.index >= prompt_buckets; });
}

void TopicTable::set(const std::string& key, const Entry& entry) {
  registry::RowHash hash(registry::RowKind::instance);
  const std::uint64_t id = topic_of(entry.audience);
  const std::uint8_t index = bucket_of(entry);
  const Place place{
      .topic = id,
      .index = index,
      .digest = hash.add(id).add(key).add(entry.digest).add(std::uint64_t{index}).finish()[0]};
  std::uint64_t replaced = 0;
  if (const auto last = places_.find(key); last != places_.end()) {
    if (last->second.digest == place.digest) return;
    if (last->second.topic == id && last->second.index == place.index) {
      replaced = last->second.digest;
    } else {
      erase(key);
    }
  }
  places_[key] = place;
  change(find_or_add(id, entry.audience), place.index, place.digest - replaced).entries[key] =
      entry.rows;
}

void TopicTable::erase(const std::string& key) {
  const auto known = places_.extract(key);
  if (!known) return;
  const Place& place = known.mapped();
  Topic& topic = topics_.at(place.topic);
  Bucket& bucket = change(topic, place.index, -place.digest);
  bucket.entries.erase(key);
  if (bucket.entries.empty()) topic.buckets.erase(place.index);
  if (topic.buckets.empty()) erase_topic(place.topic);
}

void TopicTable::set_bucket(const wire::DiscoveryBucket& copy, const Audience& audience) {
  Topic& topic = find_or_add(copy.topic, audience);
  const std::uint64_t replaced = topic.buckets[copy.index].digest;
  change(topic, copy.index, copy.digest - replaced).contents =
      std::make_shared<BucketContents>(copy.rows);
  if (copy.digest == 0) topic.buckets.erase(copy.index);
  if (topic.buckets.empty()) erase_topic(copy.topic);
}

void TopicTable::erase_topic(std::uint64_t id) {
  const auto topic = topics_.extract(id);
  if (!topic) return;
  Audience& audience = topic.mapped().audience;
  ++revision_;
  changed_.insert(audience);
  audience.insert(every_project);
  for (const std::string& project : audience) {
    topics_by_project_[project].erase(id);
    if (topics_by_project_[project].empty()) topics_by_project_.erase(project);
  }
}

std::vector<wire::KnownTopic> TopicTable::describe(const std::set<std::uint64_t>& detailed) const {
  std::vector<wire::KnownTopic> known;
  for (const std::uint64_t id : all_topics()) {
    const Topic& topic = topics_.at(id);
    known.push_back({.topic = id, .digest = topic.digest});
    if (!detailed.contains(id)) continue;
    for (const auto& [index, bucket] : topic.buckets) known.back().buckets[index] = bucket.digest;
  }
  return known;
}

TopicTable::Topic& TopicTable::find_or_add(std::uint64_t id, const Audience& audience) {
  const auto [topic, is_new] = topics_.try_emplace(id);
  if (is_new) {
    topic->second.audience = audience;
    for (const std::string& project : audience) topics_by_project_[project].insert(id);
    topics_by_project_[every_project].insert(id);
  }
  return topic->second;
}

TopicTable::Bucket& TopicTable::change(Topic& topic, std::uint8_t index,
                                       std::uint64_t added_digest) {
  topic.history.emplace_back(topic.digest, index);
  if (topic.history.size() > topic_history_max) topic.history.pop_front();
  ++revision_;
  changed_.insert(topic.audience);
  topic.digest += added_digest;
  Bucket& bucket = topic.buckets[index];
  bucket.digest += added_digest;
  bucket.contents = nullptr;
  return bucket;
}

const Audience* TopicTable::audience_of(std::uint64_t topic) const {
  const auto found = topics_.find(topic);
  return found == topics_.end() ? nullptr : &found->second.audience;
}

std::vector<std::uint64_t> TopicTable::topics_for(
    const std::vector<const std::string*>& projects) const {
  std::vector<std::uint64_t> ids;
  if (const std::uint64_t common = topic_of({}); topics_.contains(common)) ids.push_back(common);
  for (const std::string* project : projects) {
    if (const auto some = topics_by_project_.find(*project); some != topics_by_project_.end())
      ids.insert(ids.end(), some->second.begin(), some->second.end());
  }
  std::sort(ids.begin(), ids.end());
  ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
  return ids;
}

std::vector<std::uint64_t> TopicTable::all_topics() const {
  const auto all = topics_by_project_.find(every_project);
  if (all == topics_by_project_.end()) return {};
  return {all->second.begin(), all->second.end()};
}

std::uint64_t TopicTable::digest_of(const std::vector<std::uint64_t>& topics) const {
  std::uint64_t digest = 0;
  for (const std::uint64_t id : topics) digest += topics_.at(id).digest;
  return digest;
}

// Returns nothing if the digests of the agent's buckets are needed.
std::optional<std::set<std::uint8_t>> TopicTable::differing_buckets(const Topic& topic,
                                                                    const wire::KnownTopic& known) {
  std::set<std::uint8_t> indexes;
  if (known.digest != 0 && known.buckets.empty()) {
    const auto& history = topic.history;
    const auto last = std::find_if(history.rbegin(), history.rend(),
                                   [&](const auto& one) { return one.first == known.digest; });
    if (last == history.rend()) return std::nullopt;
    for (auto one = history.rbegin(); one <= last; ++one) indexes.insert(one->second);
    return indexes;
  }
  for (const auto& [index, digest] : known.buckets) {
    if (!topic.buckets.contains(index)) indexes.insert(index);
  }
  for (const auto& [index, bucket] : topic.buckets) {
    const auto has = known.buckets.find(index);
    if (has == known.buckets.end() || has->second != bucket.digest) indexes.insert(index);
  }
  return indexes;
}

PendingUpdate TopicTable::update_for(const std::vector<std::uint64_t>& topics,
                                     const std::vector<wire::KnownTopic>& known) {
  PendingUpdate pending;
  wire::DiscoveryUpdate& update = pending.update;
  const wire::KnownTopic nothing;
  Bucket removed;
  auto next = known.begin();
  for (const std::uint64_t id : topics) {
    for (; next != known.end() && next->topic < id; ++next) update.dropped.push_back({next->topic});
    const wire::KnownTopic& has = next != known.end() && next->topic == id ? *next++ : nothing;
    Topic& topic = topics_.at(id);
    update.digest += topic.digest;
    if (has.digest == topic.digest) continue;
    const auto indexes = differing_buckets(topic, has);
    if (!indexes) update.unknown.push_back({id});
    if (!update.unknown.empty()) continue;
    for (const std::uint8_t index : *indexes) {
      const auto found = topic.buckets.find(index);
      Bucket& bucket = found == topic.buckets.end() ? removed : found->second;
      if (!bucket.contents) {
        std::vector<SharedRows> parts;
        for (const auto& [key, rows] : bucket.entries) parts.push_back(rows);
        bucket.contents = std::make_shared<BucketContents>(std::move(parts));
      }
      update.buckets.push_back({.topic = id, .index = index, .digest = bucket.digest});
      pending.contents.push_back(bucket.contents);
    }
  }
  for (; next != known.end(); ++next) update.dropped.push_back({next->topic});
  // An address may pass from one topic to another, so an agent gets all changes together.
  if (!update.unknown.empty()) return {{.digest = update.digest, .unknown = update.unknown}};
  return pending;
}

}  // namespace cluster::operators
