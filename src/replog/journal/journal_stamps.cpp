#include "replog/journal/journal_stamps.hpp"

#include <algorithm>
#include <cstring>

namespace cluster::replog::journal {
namespace {

constexpr std::uint32_t stamp_magic = 0x5453'4a43;   // "CJST"
constexpr std::uint32_t stamp_factor = 0x9e37'79b1;  // It is odd, so no two products are equal.

struct SectorStamp {
  std::uint32_t sequence = 0;
  std::uint32_t check = 0;
};
static_assert(sizeof(SectorStamp) == stamp_bytes);

// `offset` is the sector's place in its segment.
SectorStamp stamp_of(std::uint64_t sequence, std::size_t offset) {
  const auto low = static_cast<std::uint32_t>(sequence);
  return {low,
          (low * stamp_factor) ^ static_cast<std::uint32_t>(offset / sector_bytes) ^ stamp_magic};
}

}  // namespace

void Layout::write(char* group, std::size_t offset, ByteView content) const {
  char* to = group + stored_offset(offset);
  for (std::size_t room = per_sector_ - offset % per_sector_; content.size() > room;
       room = per_sector_) {
    std::memcpy(to, content.data(), room);
    content.remove_prefix(room);
    to += room + sector_bytes - per_sector_;
  }
  std::ranges::copy(content, to);
}

std::string Layout::read(ByteView stored, std::size_t offset, std::size_t size) const {
  std::string content;
  content.reserve(size);
  for (std::size_t room = per_sector_ - offset % per_sector_; size - content.size() > room;
       room = per_sector_) {
    content += stored.substr(0, room);
    stored.remove_prefix(room + sector_bytes - per_sector_);
  }
  content += stored.substr(0, size - content.size());
  return content;
}

void stamp_sectors(std::span<char> group, std::uint32_t block, std::uint64_t sequence) {
  for (std::size_t at = 0; at < group.size(); at += sector_bytes) {
    const SectorStamp stamp = stamp_of(sequence, block * block_bytes + at);
    std::memcpy(&group[at + sector_bytes - stamp_bytes], &stamp, stamp_bytes);
  }
}

void blank_stale_sectors(std::span<char> segment, std::uint64_t sequence) {
  for (std::size_t at = block_bytes; at + sector_bytes <= segment.size(); at += sector_bytes) {
    SectorStamp found;
    std::memcpy(&found, &segment[at + sector_bytes - stamp_bytes], stamp_bytes);
    if (found.sequence < sequence && found.check == stamp_of(found.sequence, at).check)
      std::ranges::fill(segment.subspan(at, sector_bytes), '\0');
  }
}

}  // namespace cluster::replog::journal
