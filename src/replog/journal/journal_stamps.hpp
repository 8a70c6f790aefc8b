// From format 2 on, each sector of a group ends with a stamp, which names the segment that it was
// written for. So a recycled file needs no zeroing: a sector with the stamp of an older segment is
// known to be unwritten, while damage yields no valid stamp. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

#include "cluster/types.hpp"

namespace cluster::replog::journal {

inline constexpr std::size_t block_bytes = 4096;  // Blocks are written whole.
inline constexpr std::size_t sector_bytes = 512;  // A sector reaches the disk whole or not at all.
inline constexpr std::uint32_t stamp_bytes = 8;

// Converts between the content of a group, which its rows refer to, and its stored bytes.
class Layout {
 public:
  explicit Layout(bool has_stamps) : per_sector_(sector_bytes - (has_stamps ? stamp_bytes : 0)) {}

  std::size_t content_per_block() const { return block_bytes / sector_bytes * per_sector_; }
  std::size_t stored_offset(std::size_t offset) const {
    return offset / per_sector_ * sector_bytes + offset % per_sector_;
  }
  std::size_t stored_size(std::size_t offset, std::size_t size) const {
    return size == 0 ? 0 : stored_offset(offset + size - 1) + 1 - stored_offset(offset);
  }

  void write(char* group, std::size_t offset, ByteView content) const;
  // `stored` begins at `stored_offset(offset)`, and has at least `stored_size` bytes.
  std::string read(ByteView stored, std::size_t offset, std::size_t size) const;

 private:
  std::size_t per_sector_;
};

// Stamps a group that begins at `block` of the segment `sequence`.
void stamp_sectors(std::span<char> group, std::uint32_t block, std::uint64_t sequence);
// Zeroes the sectors of a whole segment that were written for an earlier use of its file.
void blank_stale_sectors(std::span<char> segment, std::uint64_t sequence);

}  // namespace cluster::replog::journal
