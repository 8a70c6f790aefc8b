#include "replog/journal/journal_reader.hpp"

#include <algorithm>
#include <string>

namespace cluster::replog::journal {
namespace {

constexpr std::size_t window_blocks = 64;
constexpr std::size_t ahead_blocks_min = 4;
constexpr std::size_t ahead_blocks_max = 512;

Error unreadable_entry(std::uint64_t position) {
  return {Errc::corrupt, "log entry " + std::to_string(position) + " cannot be read"};
}

}  // namespace

bool EntryReader::read(std::size_t first_block, std::size_t count) {
  window_.resize(count);
  window_first_ = first_block;
  std::uint64_t offset = first_block * block_bytes;
  auto got = from_ == ReadFrom::disk ? file_->read_disk(offset, window_.data(), window_.bytes())
                                     : file_->read(offset, window_.data(), window_.bytes());
  if (got && *got == window_.bytes()) return true;
  window_.resize(0);
  return false;
}

// Reads at least `count` blocks, and more if they are likely to be needed: the rest of the group,
// and also what follows it if the last range was used up.
bool EntryReader::fill(std::size_t first_block, std::size_t count) {
  const std::size_t window_end = window_first_ + window_.blocks();
  const bool goes_on = window_.blocks() != 0 && first_block >= window_first_ &&
                       first_block <= window_end + window_blocks;
  ahead_ = goes_on ? std::clamp(ahead_ * 2, ahead_blocks_min, ahead_blocks_max) : 0;
  const std::size_t group_end = std::size_t{group_block_} + group_blocks_;
  const std::size_t end =
      std::max({first_block + count, std::min(group_end, first_block + window_blocks),
                std::min(std::size_t{written_end_}, first_block + ahead_)});
  if (read(first_block, end - first_block)) return true;
  // The unreadable part may lie outside the requested range.
  return first_block + count < end && read(first_block, count);
}

std::optional<ByteView> EntryReader::bytes(std::size_t offset, std::size_t size) {
  std::size_t first = offset / block_bytes;
  std::size_t end = (offset + size + block_bytes - 1) / block_bytes;
  if (end > group_blocks_) return std::nullopt;
  first += group_block_;
  end += group_block_;
  bool has_it = first >= window_first_ && end <= window_first_ + window_.blocks();
  if (!has_it && !fill(first, std::max<std::size_t>(end - first, 1))) return std::nullopt;
  const std::size_t at = group_block_ * block_bytes + offset;
  return window_.view(at - window_first_ * block_bytes, size);
}

bool EntryReader::load(std::uint32_t block, std::uint32_t blocks, std::uint32_t written_end) {
  if (block != 0 && block == group_block_ && blocks == group_blocks_) return true;
  group_block_ = block;
  group_blocks_ = blocks;
  written_end_ = written_end;
  rows_.clear();
  record_ends_.clear();
  row_ = nullptr;
  std::optional<GroupHeader> header;
  if (block != 0 && blocks != 0 && block < blocks_ && blocks <= blocks_ - block) {
    if (auto begin = bytes(0, block_bytes)) header = parse_group_header(*begin, nonce_, blocks_);
    if (!header) {
      auto end = bytes((blocks - 1) * block_bytes, block_bytes);
      if (end) header = parse_group_copy(*end, nonce_, blocks_);
    }
  }
  if (header && header->block == block && header->blocks == blocks) {
    layout_ = layout_of(*header);
    auto head = bytes(0, layout_.stored_size(0, rows_end(*header)));
    auto rows = head ? parse_rows(*header, *head) : std::nullopt;
    if (rows) {
      rows_ = *std::move(rows);
      std::uint32_t end = 0;
      for (const Row& row : rows_) record_ends_.push_back(end += row.records());
      return true;
    }
  }
  group_block_ = 0;
  return false;
}

Result<EntryGroup> EntryReader::read_row(const Row& row) {
  const auto stored =
      bytes(layout_.stored_offset(row.offset), layout_.stored_size(row.offset, row.bytes));
  if (!stored) return unreadable_entry(row.position);
  return entries_of(row, layout_.read(*stored, row.offset, row.bytes));
}

Result<LogEntry> EntryReader::entry(std::uint32_t index, Position at) {
  const auto end = std::ranges::upper_bound(record_ends_, index);
  if (end == record_ends_.end()) return unreadable_entry(at.value());
  const Row& row = rows_[static_cast<std::size_t>(end - record_ends_.begin())];
  if (!row.has_entries() || at.plus(*end - index) != row.positions().end)
    return unreadable_entry(at.value());
  if (std::exchange(row_, &row) != &row) entries_ = read_row(row);
  if (!entries_) return entries_.error();
  LogEntry found = entries_->entry(at);
  // A copy keeps one entry from holding its whole run in memory.
  if (row.is(RecordKind::run) && found.value.kind == Kind::data)
    found.value.data = Bytes(found.value.data.view());
  return found;
}

}  // namespace cluster::replog::journal
