#include "replog/journal/journal_view.hpp"

#include <algorithm>
#include <limits>
#include <mutex>
#include <utility>

namespace cluster::replog::journal {
namespace {

std::uint32_t row_of(const Extent& extent, Position at) {
  if (extent.shape == Extent::one_each) return extent.record;
  return extent.record + static_cast<std::uint32_t>(at.value() - extent.first);
}

}  // namespace

View::Spot View::find(Position at, Position end) const {
  std::shared_lock lock(contents_.mutex);
  Spot spot{.extent = contents_.index.find(at, end), .file = nullptr};
  if (spot.extent.count == 0 || spot.extent.damaged()) return spot;
  const Segment& segment = contents_.segments.at(spot.extent.segment);
  spot.file = segment.file;
  spot.nonce = segment.nonce;
  spot.blocks = segment.blocks;
  spot.written_end = segment.written_end;
  return spot;
}

Result<LogEntry> View::entry_at(const Spot& spot, Position at, Cursor& cursor) const {
  if (!cursor.reader || cursor.segment != spot.extent.segment) {
    cursor.reader.emplace(spot.file, spot.nonce, spot.blocks, cursor.from);
    cursor.segment = spot.extent.segment;
  }
  auto index = static_cast<std::uint32_t>(at.value() - spot.extent.first);
  std::uint32_t block = spot.extent.block;
  if (spot.extent.shape == Extent::one_each) block += index * spot.extent.blocks;
  if (!cursor.reader->load(block, spot.extent.blocks, spot.written_end)) {
    return Error{Errc::corrupt,
                 "the group of log entry " + std::to_string(at.value()) + " cannot be read"};
  }
  return cursor.reader->entry(row_of(spot.extent, at), at);
}

// Called for an entry that cannot be read. Returns false if its segment was retired meanwhile.
bool View::confirm_damage(const Spot& spot, Position at) const {
  Spot now = find(at, at.next());
  if (now.extent.count == 0 || now.file != spot.file) return false;
  const std::unique_lock lock(contents_.mutex);
  const auto segment = contents_.segments.find(spot.extent.segment);
  if (segment != contents_.segments.end()) segment->second.is_reusable = false;
  return true;
}

Result<StoredEntries> View::read(Position first, Position end, std::size_t bytes_max) const {
  StoredEntries found;
  Cursor cursor(ReadFrom::cache);
  std::size_t bytes = 0;
  for (Position at = first; at < end && (bytes < bytes_max || found.entries.empty());) {
    Spot spot = find(at, end);
    if (spot.extent.count == 0) break;
    at = Position(spot.extent.first);
    if (spot.extent.damaged()) {
      found.damaged = at;
      return found;
    }
    for (; at.value() < spot.extent.end() && (bytes < bytes_max || found.entries.empty());
         at = at.next()) {
      auto entry = entry_at(spot, at, cursor);
      if (!entry) {
        if (!confirm_damage(spot, at)) break;
        found.damaged = at;
        return found;
      }
      bytes += entry->value.cost();
      found.entries.push_back(*std::move(entry));
    }
  }
  return found;
}

Result<RangeCheck> View::check(Position first, Position end, std::size_t bytes_max) const {
  RangeCheck checked{.end = end, .damaged = {}, .missing = {}};
  Cursor cursor(ReadFrom::disk);
  std::uint64_t& bytes = checked.bytes;
  for (Position at = first; at < end;) {
    Spot spot = find(at, end);
    Position next = spot.extent.count == 0 ? end : Position(spot.extent.first);
    if (at < next) checked.missing.push_back({at, next});
    if (spot.extent.count == 0) break;
    at = next;
    bool is_retired = false;
    for (; at.value() < spot.extent.end() && !is_retired; at = at.next()) {
      if (bytes >= bytes_max) {
        checked.end = at;
        return checked;
      }
      auto entry = spot.extent.damaged() ? Result<LogEntry>(Error{Errc::corrupt, {}})
                                         : entry_at(spot, at, cursor);
      bytes += sizeof(Row) + (entry ? entry->value.data.size() : 0);
      if (entry) {
        checked.checksum = checksum_value(checked.checksum, *entry);
      } else if (spot.extent.damaged() || confirm_damage(spot, at)) {
        checked.damaged.push_back(at);
      } else {
        is_retired = true;
        break;
      }
    }
  }
  return checked;
}

// Finds where the cache should begin: goes back from the chosen end until the groups of the entries
// fill the window. Uses only the index. Reading would take seconds if each entry has a block of its
// own.
Position View::window_start(Position chosen_end, std::size_t window_bytes) const {
  Position first = chosen_end;
  std::size_t bytes = 0;
  while (bytes < window_bytes) {
    Extent extent = contents_.index.find_before(first);
    if (extent.count == 0) break;
    first = Position(extent.first);
    if (extent.damaged()) continue;
    const std::size_t group_bytes = extent.blocks * block_bytes;
    const std::size_t entry_bytes =
        extent.shape == Extent::one_each ? group_bytes : group_bytes / extent.count + 1;
    const std::size_t wanted = (window_bytes - bytes + entry_bytes - 1) / entry_bytes;
    const std::size_t taken = std::min<std::size_t>(extent.count, wanted);
    first = Position(extent.end() - taken);
    bytes += taken * entry_bytes;
  }
  return first;
}

// Reads all sound entries from `first` on, and marks the damaged ones in the index.
Result<void> View::read_from(Position first, Recovered& recovered) {
  for (Position at = first;;) {
    auto read = this->read(at, no_end, std::numeric_limits<std::size_t>::max());
    if (!read) return std::move(read).error();
    for (LogEntry& entry : read->entries) recovered.entries.push_back(std::move(entry));
    if (!read->damaged) return {};
    // Skip the rest of a range that is known to be damaged.
    Extent extent = contents_.index.find(read->damaged, no_end);
    if (!extent.damaged()) {
      contents_.index.put_damaged({read->damaged, read->damaged.next()}, extent.segment,
                                  extent.block, extent.blocks);
      extent.count = 1;
    }
    at = Position(extent.end());
  }
}

Result<Recovered> View::recover(std::size_t window_bytes) {
  Recovered recovered{
      .promised = {.round = contents_.state.promised_round,
                   .member = NodeId(contents_.state.promised_member)},
      .chosen_end = Position(std::max(contents_.state.chosen_end, contents_.state.kept_from)),
      .entries = {},
      .chosen_term = std::max(contents_.state.chosen_term, contents_.state.kept_term),
      .configuration = {},
      .kept_from = Position(contents_.state.kept_from),
      .kept_term = contents_.state.kept_term,
      .damaged = {}};
  if (!contents_.configuration.empty()) {
    auto decoded = decode_configuration(contents_.configuration.view(),
                                        Position(contents_.state.configuration_since));
    if (!decoded) return std::move(decoded).error();
    recovered.configuration = *std::move(decoded);
  }
  recovered.first = window_start(recovered.chosen_end, window_bytes);
  if (auto read = read_from(recovered.first, recovered); !read) return std::move(read).error();
  // Chosen entries have no gaps.
  recovered.damaged = contents_.index.damaged();
  if (recovered.kept_from < recovered.chosen_end) {
    auto gaps = contents_.index.gaps({recovered.kept_from, recovered.chosen_end});
    recovered.damaged.insert(recovered.damaged.end(), gaps.begin(), gaps.end());
  }
  std::sort(recovered.damaged.begin(), recovered.damaged.end(),
            [](const PositionRange& a, const PositionRange& b) { return a.first < b.first; });
  return recovered;
}

// Counts whole segments, because a segment's space is freed only when none of it is used. Leaves
// out the segment of the last entry, which was still being filled when that entry was written.
std::uint64_t View::space(Position first, Position end) const {
  if (first >= end) return 0;
  std::shared_lock lock(contents_.mutex);
  const Extent begin = contents_.index.find(first, end);
  const Extent last = contents_.index.find_before(end);
  if (begin.count == 0 || last.count == 0) return 0;
  std::uint64_t bytes = 0;
  for (auto at = contents_.segments.lower_bound(begin.segment);
       at != contents_.segments.end() && at->first < last.segment; ++at) {
    bytes += std::uint64_t{at->second.blocks} * block_bytes;
  }
  return bytes;
}

}  // namespace cluster::replog::journal
