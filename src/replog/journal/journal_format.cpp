#include "replog/journal/journal_format.hpp"

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <limits>

#include "base/bytes/crc32c.hpp"
#include "base/check.hpp"

namespace cluster::replog::journal {
namespace {

constexpr std::uint32_t segment_magic = 0x4753'4a43;  // "CJSG"
constexpr std::uint32_t group_magic = 0x5247'4a43;    // "CJGR"
constexpr std::uint32_t seal_magic = 0x4c53'4a43;     // "CJSL"
constexpr std::size_t seal_offset = sector_bytes;
constexpr std::size_t payload_alignment = 8;
constexpr std::uint8_t bare_bit = 0x80;

template <class T>
std::uint32_t checksum_of(const T& record) {
  const char* at = reinterpret_cast<const char*>(&record) + sizeof(record.checksum);
  return crc32c(ByteView(at, sizeof(T) - sizeof(record.checksum)));
}

std::uint32_t checksum_of(const Row& row, ByteView payload) {
  ByteView head(reinterpret_cast<const char*>(&row), sizeof(row) - sizeof(row.checksum));
  return crc32c(payload, crc32c(head));
}

struct Seal {
  std::uint32_t checksum = 0;
  std::uint32_t magic = seal_magic;
  std::uint64_t nonce = 0;  // Nonce of the sealed segment.
};

Seal seal_of(const SegmentHeader& header) {
  Seal seal{.nonce = header.nonce};
  seal.checksum = checksum_of(seal);
  return seal;
}

ByteView bytes_of_rows(const std::vector<Row>& rows) {
  return {reinterpret_cast<const char*>(rows.data()), rows.size() * sizeof(Row)};
}

std::size_t aligned(std::size_t bytes, std::size_t to) { return (bytes + to - 1) / to * to; }

// Returns the size in blocks of a group whose list of zero sectors ends at `bytes`.
std::size_t blocks_for(std::size_t bytes, Layout layout) {
  const std::size_t per_block = layout.content_per_block();
  return aligned(bytes + group_header_bytes, per_block) / per_block;
}

// `block` is the last one of a group.
std::array<const char*, 2> places_of_copy(const char* block) {
  const char* without_stamp = block + block_bytes - group_header_bytes;
  return {without_stamp, without_stamp - stamp_bytes};
}

std::optional<GroupHeader> checked(const char* at, std::uint64_t nonce,
                                   std::uint32_t segment_blocks) {
  GroupHeader header;
  std::memcpy(&header, at, sizeof(header));
  if (header.magic != group_magic || header.nonce != nonce) return std::nullopt;
  if (header.checksum != checksum_of(header)) return std::nullopt;
  const std::uint64_t copy_at =
      header.blocks * layout_of(header).content_per_block() - group_header_bytes;
  bool fits =
      header.block > 0 && header.blocks > 0 && header.block < segment_blocks &&
      header.blocks <= segment_blocks - header.block && rows_end(header) <= header.zeros_at &&
      header.zeros_at + std::uint64_t{header.zeros} * 4 <= copy_at && header.first <= header.end;
  return fits ? std::optional(header) : std::nullopt;
}

}  // namespace

void BlockBuffer::Free::operator()(char* data) const { std::free(data); }

void BlockBuffer::resize(std::size_t blocks) {
  if (blocks > capacity_) {
    std::size_t capacity = std::max(blocks, capacity_ * 2);
    auto* data = static_cast<char*>(std::aligned_alloc(block_bytes, capacity * block_bytes));
    CLUSTER_CHECK(data != nullptr, "there is memory for a group", capacity);
    if (blocks_ > 0) std::memcpy(data, data_.get(), bytes());
    std::memset(data + bytes(), 0, (capacity - blocks_) * block_bytes);
    data_.reset(data);
    capacity_ = capacity;
  }
  if (blocks < blocks_)
    std::memset(data_.get() + blocks * block_bytes, 0, (blocks_ - blocks) * block_bytes);
  blocks_ = blocks;
}

void BlockBuffer::clear(std::size_t blocks) {
  resize(0);
  resize(blocks);
}

void GroupWriter::begin(std::uint32_t version) {
  has_stamps_ = version > 1;
  expanded_.clear();
  rows_.clear();
  payloads_.clear();
  known_checksums_.clear();
  zeros_.clear();
}

void GroupWriter::add(const LogEntry& entry) {
  add_entry(entry.position, entry.ballot, ValueView(entry.value), std::nullopt);
}

void GroupWriter::add(const EntryGroup& group) {
  if (const Value* run = group.values.run(); run != nullptr && has_stamps_) {
    Row& row = add_entry(group.first, group.ballot, ValueView(*run), group.values.checksum());
    row.record = static_cast<std::uint8_t>(RecordKind::run);
    row.round |= std::uint64_t{group.values.size() - 1} << run_size_shift;
    return;
  }
  const auto checksum = group.values.run() == nullptr ? group.values.checksum() : std::nullopt;
  Position at = group.first;
  for (const ValueView& value : expanded_.emplace_back(group.values.plain()).views()) {
    add_entry(at, group.ballot, value, checksum);
    at = at.next();
  }
}

inline Row& GroupWriter::add_entry(Position at, const Ballot& ballot, const ValueView& value,
                                   std::optional<std::uint32_t> checksum) {
  // Both are built in place, because copying fields that were just stored stalls the processor.
  Row& row = rows_.emplace_back();
  row.position = at.value();
  row.round = ballot.round;
  row.term = value.term;
  row.member = static_cast<std::uint16_t>(ballot.member.value());
  row.record = static_cast<std::uint8_t>(RecordKind::entry);
  row.kind = static_cast<std::uint8_t>(static_cast<std::uint8_t>(value.kind) |
                                       (value.is_payload_omitted ? bare_bit : 0));
  payloads_.emplace_back(value.data.data(), value.data.size());
  known_checksums_.push_back(checksum);
  return row;
}

void GroupWriter::add(RecordKind kind, std::uint64_t number, ByteView payload) {
  rows_.push_back(Row{.position = number, .record = static_cast<std::uint8_t>(kind)});
  payloads_.push_back(payload);
  known_checksums_.emplace_back();
}

std::uint32_t GroupWriter::lay_out() {
  std::size_t at = group_header_bytes + rows_.size() * sizeof(Row);
  for (std::size_t i = 0; i < rows_.size(); ++i) {
    rows_[i].bytes = static_cast<std::uint32_t>(payloads_[i].size());
    rows_[i].offset = static_cast<std::uint32_t>(at);
    at = aligned(at + payloads_[i].size(), payload_alignment);
  }
  for (std::size_t i = 0; i < rows_.size(); ++i) {
    const auto known = known_checksums_[i];
    rows_[i].checksum = known ? crc32c_joined(checksum_of(rows_[i], {}), *known, rows_[i].bytes)
                              : checksum_of(rows_[i], payloads_[i]);
  }
  CLUSTER_CHECK(at < std::numeric_limits<std::uint32_t>::max() / 2, "a group has a sane size", at);
  payload_end_ = static_cast<std::uint32_t>(at);
  const Layout layout(has_stamps_);
  fill(blocks_for(at, layout));
  if (!has_stamps_) list_zero_sectors();
  buffer_.resize(blocks_for(payload_end_ + zeros_.size() * sizeof(std::uint32_t), layout));
  return static_cast<std::uint32_t>(buffer_.blocks());
}

// Overwrites what the last group left in the buffer, with zeros where this group has no data.
void GroupWriter::fill(std::size_t blocks) {
  buffer_.resize(blocks);
  const Layout layout(has_stamps_);
  char* const begin = buffer_.data();
  const std::array<char, payload_alignment> zeros{};
  std::memset(begin, 0, group_header_bytes);
  layout.write(begin, group_header_bytes, bytes_of_rows(rows_));
  for (std::size_t i = 0; i < rows_.size(); ++i) {
    const std::size_t end = rows_[i].offset + payloads_[i].size();
    layout.write(begin, rows_[i].offset, payloads_[i]);
    if (end % payload_alignment != 0)
      layout.write(begin, end, ByteView(zeros.data(), aligned(end, payload_alignment) - end));
  }
  const std::size_t stored_end = layout.stored_offset(payload_end_);
  std::memset(begin + stored_end, 0, buffer_.bytes() - stored_end);
}

// A sector that also holds a part of the list or the header's copy may be listed here and not be
// zero in the end. That is harmless: the list is only a hint.
void GroupWriter::list_zero_sectors() {
  for (std::uint32_t sector = 1; sector * sector_bytes < payload_end_; ++sector) {
    if (is_zero(buffer_.view(sector * sector_bytes, sector_bytes))) zeros_.push_back(sector);
  }
}

void GroupWriter::finish(GroupHeader& header, std::uint64_t sequence) {
  header.stamp_size = has_stamps_ ? stamp_bytes : 0;
  header.magic = group_magic;
  header.blocks = static_cast<std::uint32_t>(buffer_.blocks());
  header.rows = static_cast<std::uint32_t>(rows_.size());
  header.rows_checksum = crc32c(bytes_of_rows(rows_));
  header.zeros_at = payload_end_;
  header.zeros = static_cast<std::uint32_t>(zeros_.size());
  ByteView zeros(reinterpret_cast<const char*>(zeros_.data()), zeros_.size() * sizeof(zeros_[0]));
  header.zeros_checksum = crc32c(zeros);
  if (!zeros.empty()) std::memcpy(buffer_.data() + payload_end_, zeros.data(), zeros.size());
  header.first = 0;
  header.end = 0;
  for (const Row& row : rows_) {
    if (!row.has_entries()) continue;
    header.first = header.end == 0 ? row.position : std::min(header.first, row.position);
    header.end = std::max(header.end, row.position + row.records());
  }
  header.checksum = checksum_of(header);
  std::memcpy(buffer_.data(), &header, sizeof(header));
  std::memcpy(buffer_.data() + buffer_.bytes() - header.stamp_size - group_header_bytes, &header,
              sizeof(header));
  if (has_stamps_) stamp_sectors(buffer_.span(), header.block, sequence);
}

void finish(SegmentHeader& header, char* block) {
  header.magic = segment_magic;
  header.checksum = checksum_of(header);
  std::memcpy(block, &header, sizeof(header));
  std::memcpy(block + block_bytes - sector_bytes, &header, sizeof(header));
}

std::optional<SegmentHeader> parse_segment_header(ByteView block) {
  if (block.size() < block_bytes) return std::nullopt;
  for (std::size_t at : {std::size_t{0}, block_bytes - sector_bytes}) {
    SegmentHeader header;
    std::memcpy(&header, block.data() + at, sizeof(header));
    if (header.magic == segment_magic && header.checksum == checksum_of(header)) return header;
  }
  return std::nullopt;
}

void add_seal(const SegmentHeader& header, char* block) {
  const Seal seal = seal_of(header);
  std::memcpy(block + seal_offset, &seal, sizeof(seal));
}

bool has_seal(const SegmentHeader& header, ByteView block) {
  const Seal seal = seal_of(header);
  return block.size() >= block_bytes &&
         std::memcmp(block.data() + seal_offset, &seal, sizeof(seal)) == 0;
}

std::optional<GroupHeader> parse_group_header(ByteView bytes, std::uint64_t nonce,
                                              std::uint32_t segment_blocks) {
  if (bytes.size() < group_header_bytes) return std::nullopt;
  return checked(bytes.data(), nonce, segment_blocks);
}

std::optional<GroupHeader> parse_group_copy(ByteView last_block, std::uint64_t nonce,
                                            std::uint32_t segment_blocks) {
  if (last_block.size() < block_bytes) return std::nullopt;
  for (const char* at : places_of_copy(last_block.data())) {
    if (auto header = checked(at, nonce, segment_blocks)) return header;
  }
  return std::nullopt;
}

std::uint64_t newest_group_in(ByteView segment) {
  const auto blocks = static_cast<std::uint32_t>(segment.size() / block_bytes);
  std::uint64_t newest = 0;
  for (std::uint32_t block = 1; block < blocks; ++block) {
    const char* begin = segment.data() + std::size_t{block} * block_bytes;
    const auto copies = places_of_copy(begin);
    for (const char* at : {begin, copies[0], copies[1]}) {
      GroupHeader seen;
      std::memcpy(&seen, at, sizeof(seen));
      if (seen.magic != group_magic) continue;
      auto header = checked(at, seen.nonce, blocks);
      std::uint32_t lies_in =
          header && at != begin ? header->block + header->blocks - 1 : (header ? header->block : 0);
      if (lies_in == block) newest = std::max(newest, header->number);
    }
  }
  return newest;
}

std::optional<std::vector<Row>> parse_rows(const GroupHeader& header, ByteView group) {
  const Layout layout = layout_of(header);
  if (group.size() < layout.stored_size(0, rows_end(header))) return std::nullopt;
  const std::string stored =
      layout.read(group.substr(group_header_bytes), group_header_bytes, header.rows * sizeof(Row));
  if (crc32c(stored) != header.rows_checksum) return std::nullopt;
  std::vector<Row> rows(header.rows);
  if (!rows.empty()) std::memcpy(rows.data(), stored.data(), stored.size());
  for (const Row& row : rows) {
    bool fits = row.offset >= rows_end(header) && row.offset <= header.zeros_at &&
                row.bytes <= header.zeros_at - row.offset;
    if (!fits || (row.kind & ~bare_bit) > kind_max) return std::nullopt;
  }
  return rows;
}

std::string payload_of(const GroupHeader& header, const Row& row, ByteView group) {
  const Layout layout = layout_of(header);
  return layout.read(group.substr(layout.stored_offset(row.offset)), row.offset, row.bytes);
}

bool is_sound(const Row& row, ByteView payload) {
  return payload.size() == row.bytes && row.checksum == checksum_of(row, payload);
}

Result<EntryGroup> entries_of(const Row& row, std::string payload) {
  const auto damaged = [&](const char* why) {
    return Error{Errc::corrupt, "log entry " + std::to_string(row.position) + ": " + why};
  };
  if (!is_sound(row, payload)) return damaged("its checksum does not match");
  const Value value{.kind = static_cast<Kind>(row.kind & ~bare_bit),
                    .data = Bytes(std::move(payload)),
                    .term = row.term,
                    .is_payload_omitted = (row.kind & bare_bit) != 0};
  auto values =
      row.is(RecordKind::run) ? ValueGroup::of_run(value) : ValueGroup(std::span(&value, 1));
  if (!values || values->size() != row.records()) return damaged("its run is malformed");
  const std::uint64_t round = row.is(RecordKind::run) ? row.round & round_max : row.round;
  return EntryGroup{.first = Position(row.position),
                    .ballot = {.round = round, .member = NodeId(row.member)},
                    .values = *std::move(values)};
}

bool is_zero(ByteView bytes) {
  return bytes.empty() ||
         (bytes.front() == 0 && std::memcmp(bytes.data(), bytes.data() + 1, bytes.size() - 1) == 0);
}

bool has_unwritten_sector(const GroupHeader& header, ByteView group) {
  std::size_t zeros_end = header.zeros_at + header.zeros * sizeof(std::uint32_t);
  CLUSTER_CHECK(group.size() == header.blocks * block_bytes, "the whole group is given");
  ByteView stored = group.substr(header.zeros_at, header.zeros * sizeof(std::uint32_t));
  std::vector<std::uint32_t> meant(header.zeros);
  if (!meant.empty()) std::memcpy(meant.data(), stored.data(), stored.size());
  const bool is_list_known = crc32c(stored) == header.zeros_checksum;

  for (std::size_t sector = 0; sector * sector_bytes < group.size(); ++sector) {
    std::size_t begin = sector * sector_bytes;
    std::size_t end = begin + sector_bytes;
    if (!is_zero(group.substr(begin, sector_bytes))) continue;
    if (header.stamp_size != 0) return true;
    bool is_padding = begin >= zeros_end && end <= group.size() - group_header_bytes;
    if (is_padding) continue;
    // Payload may be zero on purpose. Only the list tells which of its sectors are, and the list
    // may be damaged.
    bool is_payload = begin >= rows_end(header) && end <= header.zeros_at;
    if (is_payload && !is_list_known) continue;
    if (is_list_known && std::binary_search(meant.begin(), meant.end(), sector)) continue;
    return true;
  }
  return false;
}

}  // namespace cluster::replog::journal
