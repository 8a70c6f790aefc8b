// Maps each position to the place of its newest entry, in extents of consecutive positions. An
// extent takes 32 bytes. Each group needs at most one, and none if it continues the previous group,
// as single appends do. Pure.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <vector>

#include "replog/protocol/types.hpp"

namespace cluster::replog::journal {

// Stored in catalogs: never change this layout.
struct Extent {
  std::uint64_t first = 0;
  std::uint32_t count = 0;
  std::uint32_t segment = 0;
  std::uint32_t block = 0;   // Block of the group that holds the first position.
  std::uint32_t blocks = 0;  // Size of each group.
  std::uint32_t record = 0;  // Record of the first position in its group: see `Row::records`.
  std::uint32_t shape = 0;

  // The positions are consecutive records of one group.
  static constexpr std::uint32_t one_group = 0;
  // The positions are the same row of consecutive groups.
  static constexpr std::uint32_t one_each = 1;
  // The positions may have been stored here; nothing else is known.
  static constexpr std::uint32_t is_damaged = 2;

  std::uint64_t end() const { return first + count; }
  bool damaged() const { return shape == is_damaged; }
  friend bool operator==(const Extent&, const Extent&) = default;
};
static_assert(sizeof(Extent) == 32);

class Index {
 public:
  // Adds an extent, which replaces earlier extents at the same positions.
  void put(const Extent&);
  void put_damaged(PositionRange, std::uint32_t segment, std::uint32_t block, std::uint32_t blocks);
  void drop_before(Position);

  // Returns the part of an extent that begins at `at`, or at the first known position after it, and
  // ends at `end` at the latest. Returns an empty extent if there is none.
  Extent find(Position at, Position end) const;
  // Returns the part of an extent that ends at `end`, or at the last known position before it.
  Extent find_before(Position end) const;
  bool uses(std::uint32_t segment) const { return uses_.contains(segment); }
  // Returns the extents that lie in the segment and overlap the range.
  std::vector<Extent> in_segment(std::uint32_t segment, PositionRange) const;
  std::vector<PositionRange> damaged() const;
  // Returns the parts of the range for which no entry is known.
  std::vector<PositionRange> gaps(PositionRange) const;
  std::size_t extents() const { return extents_.size(); }

 private:
  using Extents = std::deque<Extent>;
  Extents::const_iterator at_or_after(std::uint64_t position) const;
  bool extend_last(const Extent&);
  void replace(const Extent&);
  void count(std::uint32_t segment, int by);

  Extents extents_;  // Sorted, without overlaps.
  std::map<std::uint32_t, std::int64_t> uses_;
};

}  // namespace cluster::replog::journal
