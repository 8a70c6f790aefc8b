// The accepted entries in memory: all that are not chosen or not durable yet, and as many chosen
// ones before them as fit. Older ones are only in the store. They stay in the groups that they
// arrived in.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <vector>

#include "replog/protocol/value_group.hpp"

namespace cluster::replog {

class EntryCache {
 public:
  explicit EntryCache(Position first) : first_(first), end_(first) {}

  Position first() const { return first_; }  // Earlier entries are not in memory.
  Position end() const { return end_; }      // No entry exists from here on.
  std::size_t bytes() const { return bytes_; }

  std::optional<LogEntry> find(Position) const;
  // Returns the group with this position, or null. It is valid until the next change.
  const EntryGroup* group_at(Position) const;
  // Returns the entries in [from, to) in order, until `bytes_max` is exceeded. Sets `next` to the
  // first position that was not examined.
  std::vector<LogEntry> range(Position from, Position to, std::size_t bytes_max,
                              Position& next) const;
  // Does the same with groups, and takes each of them whole if it lies in the range.
  std::vector<EntryGroup> groups(Position from, Position to, std::size_t bytes_max) const;
  // Calls `f(const EntryGroup&)` for the groups in [from, to), or their parts there, in order,
  // while it returns true. Returns the first position that was not examined.
  template <class F>
  Position scan(Position from, Position to, F f) const {
    for (auto it = groups_.upper_bound(from);
         from < to && it != groups_.end() && it->second.first < to; ++it) {
      const EntryGroup& group = it->second;
      const Position last = std::min(to, it->first);
      const bool is_whole = from <= group.first && last == it->first;
      if (!(is_whole ? f(group) : f(group.slice(std::max(from, group.first), last)))) return last;
    }
    return std::max(from, to);
  }

  // These replace the entries at the same positions.
  void put(const LogEntry&);
  void put_group(EntryGroup);

  void release_before(Position to);
  // Removes everything before `first`, and continues there even if the cache ended earlier.
  void begin_at(Position first);

 private:
  void erase(Position from, Position to);

  Position first_;
  Position end_;
  std::map<Position, EntryGroup> groups_;  // By their ends. None is empty, and none overlap.
  std::size_t bytes_ = 0;
};

// Returns the term of the last entry in [from, to) that has one, or 0 if there is none.
std::uint64_t last_term(const EntryCache&, Position from, Position to);

}  // namespace cluster::replog
