#include "agentlib/network/dns/discovery_cursor.hpp"

namespace cluster::dns {

void DiscoveryCursor::describe(wire::GetInstances& request) const {
  std::vector<wire::KnownTopic> known;
  known.reserve(topics_.size());
  for (const auto& [id, topic] : topics_) {
    known.push_back({.topic = id, .digest = topic.digest});
    if (topic.is_unknown) known.back().buckets.insert(topic.buckets.begin(), topic.buckets.end());
  }
  request.known = wire::known_topics_text(known);
  request.urgent = !is_current_;
}

Result<void> DiscoveryCursor::on(const wire::DiscoveryUpdate& update) {
  is_current_ = update.unknown.empty();
  for (const auto [id] : update.unknown) {
    const auto topic = topics_.find(id);
    if (topic == topics_.end() || std::exchange(topic->second.is_unknown, true))
      return Error{Errc::protocol, "the leader asks for digests that it has, or that do not exist"};
  }
  if (!is_current_) return {};

  for (const auto [id] : update.dropped) topics_.erase(id);
  for (const wire::DiscoveryBucket& bucket : update.buckets) {
    Topic& topic = topics_[bucket.topic];
    std::erase_if(topic.buckets, [&](const auto& one) {
      if (one.first == bucket.index) topic.digest -= one.second;
      return one.first == bucket.index;
    });
    if (bucket.digest != 0) topic.buckets.emplace_back(bucket.index, bucket.digest);
    topic.digest += bucket.digest;
    if (topic.buckets.empty()) topics_.erase(bucket.topic);
  }
  digest_ = 0;
  for (auto& [id, topic] : topics_) {
    digest_ += topic.digest;
    topic.is_unknown = false;
  }
  if (digest_ == update.digest) return {};
  return Error{Errc::protocol, "the instances differ from the leader's after an update"};
}

}  // namespace cluster::dns
