#include "agentlib/network/dns/discovery_view.hpp"

#include <algorithm>
#include <iterator>
#include <optional>
#include <set>

namespace cluster::dns {
namespace {

// Returns the keys whose values differ between two maps or multimaps.
template <class Map>
std::set<typename Map::key_type> differing_keys(const Map& before, const Map& after) {
  std::set<typename Map::key_type> keys;
  for (const Map* map : {&before, &after}) {
    for (const auto& [key, value] : *map) {
      const auto was = before.equal_range(key);
      const auto is = after.equal_range(key);
      if (!std::equal(was.first, was.second, is.first, is.second)) keys.insert(key);
    }
  }
  return keys;
}

}  // namespace

// The rows of several buckets. A row may move to another topic, so an update is compared as a
// whole.
struct DiscoveryView::Contents {
  std::map<std::string, std::vector<wire::InstanceRow>> groups;
  Tasks tasks;
  Network network;
  std::optional<Error> error;

  void add(const Bytes& bucket) {
    auto rows = wire::decode_bucket(bucket.view());
    if (!rows) {
      error = std::move(rows).error();
      return;
    }
    for (wire::InstanceRow& row : rows->instances) {
      auto& group = groups[wire::group_of(row)];
      group.push_back(std::move(row));
    }
    for (const wire::AddressedTasks& some : rows->tasks) {
      for (const std::uint32_t address : some.addresses)
        tasks.emplace(address, some.task)->second.address = address;
    }
    for (const wire::NetworkRow& row : rows->network) network[wire::key_of_row(row)] = row;
  }
};

Result<wire::InstanceRows> DiscoveryView::apply(const wire::DiscoveryUpdate& update) {
  Contents before;
  Contents after;
  for (const auto [topic] : update.dropped) {
    for (const auto& [index, rows] : topics_[topic]) before.add(rows);
    topics_.erase(topic);
  }
  for (const wire::DiscoveryBucket& bucket : update.buckets) {
    auto& buckets = topics_[bucket.topic];
    before.add(std::exchange(buckets[bucket.index], bucket.rows));
    after.add(bucket.rows);
    if (bucket.rows.empty()) buckets.erase(bucket.index);
    if (buckets.empty()) topics_.erase(bucket.topic);
  }
  if (after.error) return *after.error;

  wire::InstanceRows changes{.is_change = std::exchange(has_begun_, true),
                             .network = change_network(before, after),
                             .cluster = update.cluster};
  for (const std::string& group : differing_keys(before.groups, after.groups)) {
    if (changes.is_change) changes.changed.push_back(group);
    std::ranges::move(after.groups[group], std::back_inserter(changes.rows));
  }
  return changes;
}

std::vector<wire::NetworkRow> DiscoveryView::change_network(const Contents& before,
                                                            const Contents& after) {
  for (const auto& task : before.tasks) {
    const auto [first, end] = tasks_.equal_range(task.first);
    if (const auto found = std::find(first, end, task); found != end) tasks_.erase(found);
  }
  tasks_.insert(after.tasks.begin(), after.tasks.end());

  std::vector<wire::NetworkRow> rows;
  for (const auto& [key, row] : before.network) {
    network_.erase(key);
    if (!after.network.contains(key)) rows.push_back({.agent = row.agent, .project = row.project});
  }
  network_.insert(after.network.begin(), after.network.end());

  const std::set<std::uint32_t> addresses = differing_keys(before.tasks, after.tasks);
  const std::set<std::string> keys = differing_keys(before.network, after.network);
  if (addresses.empty() && keys.empty()) return rows;
  for (const auto& [key, row] : network_) {
    const SubnetAddress subnet = subnet_of(row.network);
    if (!row.tasks.empty() || subnet.bits < subnet_bits_min || subnet.bits > subnet_bits_max) {
      if (keys.contains(key)) rows.push_back(row);
      continue;
    }
    const bool has_other_tasks =
        addresses.lower_bound(subnet.first()) != addresses.upper_bound(subnet.last());
    if (!has_other_tasks && !keys.contains(key)) continue;
    rows.push_back(row);
    std::transform(tasks_.lower_bound(subnet.first()), tasks_.upper_bound(subnet.last()),
                   std::back_inserter(rows.back().tasks),
                   [](const auto& task) { return task.second; });
  }
  return rows;
}

}  // namespace cluster::dns
