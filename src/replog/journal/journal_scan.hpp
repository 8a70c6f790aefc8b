// Scans a whole segment group by group, and reports what is sound, what is damaged, and where the
// journal ends.
//
// The rule that keeps recovery safe (after Alagappan et al., Protocol-Aware Recovery for
// Consensus-Based Storage, FAST 2018): only data that provably was never durable is cut off.
// Unreadable data before a later group is damage. At the very end, a group counts as torn only if
// one of its sectors is zero: it was prepared so, or it is stale and the caller has blanked it.
// Otherwise the group was written whole and may have been acknowledged, so its unreadable parts are
// damage too.
//
// Pure: the fuzz target calls it directly.
#pragma once

#include <string>

#include "replog/journal/journal_format.hpp"
#include "replog/journal/journal_index.hpp"

namespace cluster::replog::journal {

struct FoundGroup {
  std::uint32_t block = 0;
  std::uint32_t blocks = 0;
  bool is_known = false;  // `header` is valid; otherwise only the extent is known.
  GroupHeader header;
  bool has_rows = false;  // `rows` are valid.
  std::vector<Row> rows;
  std::vector<std::uint32_t> damaged_rows;  // Rows whose payload is damaged.
  // Positions that a group without readable rows may have held. `is_exact`: it held no others.
  PositionRange positions{};
  bool is_exact = false;
  std::string damage;  // A description for people; empty: the group is sound.

  bool is_sound() const { return damage.empty(); }
  std::vector<PositionRange> damaged_entries() const;  // Lists the positions of `damaged_rows`.
};

enum class Ending : std::uint8_t {
  clean,      // Only zeros follow.
  torn,       // The data that follows was never durable.
  unused,     // Nothing in this segment was ever durable: the write that began its use was torn.
  uncertain,  // The data that follows may have been acknowledged, and cannot be read.
};

struct SegmentScan {
  std::vector<FoundGroup> groups;
  std::uint32_t end_block = 1;  // Where the next group begins.
  Ending ending = Ending::clean;
  // End of the blocks after `end_block` that are not all zero; 0: there are none.
  std::uint32_t dirty_end = 0;
};

// Another segment followed, but the number of its first group is unknown.
inline constexpr std::uint64_t some_group = ~std::uint64_t{0};

// `segment` begins with block 0, from which `header` was read; it may be shorter than the header
// says. `next_group` is the first group of the next segment, or 0 if nothing was written after this
// one.
SegmentScan scan_segment(ByteView segment, const SegmentHeader& header, std::uint64_t next_group);

// Returns the extents of the index for the entries among `rows`.
std::vector<Extent> extents_of(const std::vector<Row>& rows, std::uint32_t segment,
                               std::uint32_t block, std::uint32_t blocks);

// Adds a group's entries and its damaged positions to the index. `all`: the positions that a group
// may have held if nothing is known of it.
void put_group(Index&, const FoundGroup&, std::uint32_t segment, PositionRange all);

}  // namespace cluster::replog::journal
