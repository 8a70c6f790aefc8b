#include "replog/protocol/entry_cache.hpp"

#include <utility>

#include "base/check.hpp"

namespace cluster::replog {

std::optional<LogEntry> EntryCache::find(Position at) const {
  const EntryGroup* group = group_at(at);
  if (group == nullptr) return std::nullopt;
  return group->entry(at);
}

const EntryGroup* EntryCache::group_at(Position at) const {
  if (at >= end_) return nullptr;
  const auto found = groups_.upper_bound(at);
  return found != groups_.end() && found->second.first <= at ? &found->second : nullptr;
}

std::vector<LogEntry> EntryCache::range(Position from, Position to, std::size_t bytes_max,
                                        Position& next) const {
  CLUSTER_CHECK(from >= first_, "a range in memory starts in memory", from, first_);
  std::vector<LogEntry> entries;
  next = from;
  if (bytes_max == 0 || to <= from) return entries;
  constexpr std::uint64_t reserved_max = 1024;
  entries.reserve(std::min(distance(from, to), reserved_max));
  std::size_t bytes = 0;
  const Position examined = scan(from, to, [&](const EntryGroup& group) {
    for (Position at = group.first; at < group.end() && bytes < bytes_max; at = at.next()) {
      entries.push_back(group.entry(at));
      bytes += group.view(at).cost();
    }
    return bytes < bytes_max;
  });
  next = bytes < bytes_max ? examined : entries.back().position.next();
  return entries;
}

std::vector<EntryGroup> EntryCache::groups(Position from, Position to,
                                           std::size_t bytes_max) const {
  std::vector<EntryGroup> found;
  std::size_t bytes = 0;
  scan(from, to, [&](const EntryGroup& group) {
    bytes += found.emplace_back(group).values.cost();
    return bytes < bytes_max;
  });
  return found;
}

void EntryCache::put(const LogEntry& entry) {
  put_group({entry.position, entry.ballot, ValueGroup(std::span(&entry.value, 1))});
}

void EntryCache::put_group(EntryGroup group) {
  CLUSTER_CHECK(group.first >= first_, "released positions are settled", group.first, first_);
  CLUSTER_CHECK(!group.values.empty(), "a group has entries", group.first);
  const Position end = group.end();
  if (group.first < end_) erase(group.first, end);
  end_ = std::max(end_, end);
  bytes_ += group.values.cost();
  groups_.emplace_hint(groups_.end(), end, std::move(group));
}

void EntryCache::release_before(Position to) {
  to = std::min(to, end_);
  if (to <= first_) return;
  erase(first_, to);
  first_ = to;
}

void EntryCache::begin_at(Position first) {
  release_before(first);
  first_ = std::max(first_, first);
  end_ = std::max(end_, first);
}

void EntryCache::erase(Position from, Position to) {
  auto it = groups_.upper_bound(from);
  while (it != groups_.end() && it->second.first < to) {
    EntryGroup& group = it->second;
    bytes_ -= group.values.cost();
    if (group.first < from) {
      const auto head = groups_.emplace_hint(it, from, group.slice(group.first, from));
      bytes_ += head->second.values.cost();
    }
    if (to < group.end()) {
      group = group.slice(to, group.end());
      bytes_ += group.values.cost();
      return;
    }
    it = groups_.erase(it);
  }
}

std::uint64_t last_term(const EntryCache& window, Position from, Position to) {
  for (Position at = to; at > from;) {
    at = Position(at.value() - 1);
    const EntryGroup* group = window.group_at(at);
    if (group != nullptr && group->view(at).term != 0) return group->view(at).term;
  }
  return 0;
}

}  // namespace cluster::replog
