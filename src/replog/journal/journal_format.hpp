// The byte layout of a journal's segments. The tables are in docs/PROTOCOL.md.
//
// A segment is a file of blocks. Block 0 identifies the segment; groups follow. A group is what one
// commit made durable: a header, a row for each record, the payloads, and a copy of the header at
// its end. The header contains the state after this group, and describes the content of the
// previous group, so that damage in one place never leaves open what was lost there.
//
// Pure: bytes in, values out. Integers have the machine's byte order (little endian on all
// supported platforms).
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cluster/types.hpp"
#include "replog/journal/journal_stamps.hpp"
#include "replog/storage/store.hpp"

namespace cluster::replog::journal {

inline constexpr std::uint32_t format_version = 2;  // Format 1 has neither stamps nor runs.

// The sum of all changes up to a group, apart from the entries. Part of every group's header.
struct State {
  std::uint64_t promised_round = 0;
  std::uint64_t promised_member = 0;
  std::uint64_t chosen_end = 1;
  std::uint64_t chosen_term = 0;
  std::uint64_t kept_from = 1;
  std::uint64_t kept_term = 0;
  // Follows the highest position that an entry was ever written at.
  std::uint64_t entries_end = 1;
  std::uint64_t oldest_segment = 1;  // Segments before this one are not needed.
  std::uint64_t configuration_since = 0;
  std::uint32_t configuration_checksum = 0;  // Checksum of the encoded configuration.
  std::uint32_t configuration_bytes = 0;     // 0: there is no configuration.
  friend bool operator==(const State&, const State&) = default;
};

struct SegmentHeader {
  std::uint32_t checksum = 0;  // crc32c of everything after it, here and in the records below.
  std::uint32_t magic = 0;
  std::uint32_t version = format_version;
  std::uint32_t blocks = 0;    // Size of the whole segment.
  std::uint64_t sequence = 0;  // Segments are numbered from 1 in the order of their use.
  // Chosen at random for each use of the file, so that older bytes in it never match.
  std::uint64_t nonce = 0;
  std::uint64_t cluster = 0;
  std::uint64_t member = 0;
  std::uint64_t incarnation = 0;
  std::uint64_t first_group = 0;  // Number of its first group.
  // Checksum of the header of the last group in the previous segment.
  std::uint32_t previous_group = 0;
  // Number of groups that were written together with this header.
  std::uint32_t groups_at_once = 1;
};

struct GroupHeader {
  std::uint32_t checksum = 0;
  std::uint32_t magic = 0;
  std::uint64_t nonce = 0;   // Nonce of the segment.
  std::uint64_t number = 0;  // Groups are numbered from 1 across all segments.
  std::uint32_t block = 0;   // First block of this group in its segment.
  std::uint32_t blocks = 0;
  std::uint32_t rows = 0;
  std::uint32_t rows_checksum = 0;
  // The end of the payloads. Without stamps, a list of the sectors that are zero on purpose
  // follows.
  std::uint32_t zeros_at = 0;
  std::uint32_t zeros = 0;  // Length of that list.
  std::uint32_t zeros_checksum = 0;
  std::uint32_t previous_checksum = 0;  // Checksum of the previous group's header.
  std::uint32_t previous_blocks = 0;    // 0: the previous group is in another segment.
  std::uint32_t stamp_size = 0;         // Each sector ends with a stamp of this size.
  std::uint64_t first = 0;  // All positions of entries lie in [first, end); 0, 0 without entries.
  std::uint64_t end = 0;
  std::uint64_t previous_first = 0;  // The same range for the previous group.
  std::uint64_t previous_end = 0;
  State state;
  std::array<std::uint64_t, 10> reserved{};
};
inline constexpr std::size_t group_header_bytes = 256;
static_assert(sizeof(GroupHeader) == group_header_bytes);
static_assert(sizeof(SegmentHeader) <= sector_bytes);

// These values are stored: never renumber them.
enum class RecordKind : std::uint8_t {
  entry = 0,
  configuration = 1,  // The payload is the encoded configuration.
  catalog = 2,        // The payload is the index of the previous segment (`Extent`s).
  run = 3,            // The payload is the data of a run, which has several entries.
};

inline constexpr int run_size_shift = 48;
static_assert(round_max >> run_size_shift == 0);

struct Row {
  // For an entry: its position; for a catalog: the segment that it describes; otherwise 0.
  std::uint64_t position = 0;
  // In a run, the bits from `run_size_shift` on count the entries after the first.
  std::uint64_t round = 0;
  std::uint64_t term = 0;
  std::uint16_t member = 0;
  std::uint8_t record = 0;
  // The low 7 bits are the kind; the highest bit is set if the payload is omitted.
  std::uint8_t kind = 0;
  std::uint32_t bytes = 0;
  std::uint32_t offset = 0;    // Offset of the payload in the content of the group.
  std::uint32_t checksum = 0;  // crc32c of this row up to here, followed by the payload.

  bool is(RecordKind which) const { return record == static_cast<std::uint8_t>(which); }
  bool has_entries() const { return is(RecordKind::entry) || is(RecordKind::run); }
  // The index counts each entry of a run like a record.
  std::uint32_t records() const {
    return is(RecordKind::run) ? static_cast<std::uint32_t>(round >> run_size_shift) + 1 : 1;
  }
  PositionRange positions() const { return {Position(position), Position(position + records())}; }
};
static_assert(sizeof(Row) == 40);

// A buffer for direct I/O: aligned to blocks, a whole number of blocks, zeroed.
class BlockBuffer {
 public:
  BlockBuffer() = default;
  explicit BlockBuffer(std::size_t blocks) { resize(blocks); }
  BlockBuffer(BlockBuffer&&) noexcept = default;
  BlockBuffer& operator=(BlockBuffer&&) noexcept = default;

  void resize(std::size_t blocks);  // Keeps the content; new blocks are zeroed.
  void clear(std::size_t blocks);   // Resizes the buffer and sets all of it to zero.
  char* data() { return data_.get(); }
  const char* data() const { return data_.get(); }
  std::size_t blocks() const { return blocks_; }
  std::size_t bytes() const { return blocks_ * block_bytes; }
  std::span<char> span() { return {data_.get(), bytes()}; }
  ByteView view() const { return {data_.get(), bytes()}; }
  ByteView view(std::size_t offset, std::size_t size) const { return view().substr(offset, size); }

 private:
  struct Free {
    void operator()(char* data) const;
  };
  std::unique_ptr<char, Free> data_;
  std::size_t blocks_ = 0;
  std::size_t capacity_ = 0;
};

// Builds a group in a buffer. The header is written last, when the group's place is known.
class GroupWriter {
 public:
  void begin(std::uint32_t version);
  // The data must live until `lay_out`.
  void add(const LogEntry&);
  void add(const EntryGroup&);
  void add(RecordKind, std::uint64_t number, ByteView payload);
  // Call this after the last record. Returns the number of blocks that the group takes.
  std::uint32_t lay_out();
  // Takes number, nonce, block, previous group and state from `header`, and fills in the rest.
  void finish(GroupHeader& header, std::uint64_t sequence);

  const std::vector<Row>& rows() const { return rows_; }
  const BlockBuffer& buffer() const { return buffer_; }

 private:
  Row& add_entry(Position, const Ballot&, const ValueView&, std::optional<std::uint32_t> checksum);
  void fill(std::size_t blocks);
  void list_zero_sectors();

  bool has_stamps_ = false;
  std::vector<ValueGroup> expanded_;  // Holds the entries of runs that are written one by one.
  std::vector<Row> rows_;
  std::vector<ByteView> payloads_;
  std::vector<std::optional<std::uint32_t>> known_checksums_;  // One for each payload.
  std::vector<std::uint32_t> zeros_;
  std::uint32_t payload_end_ = 0;
  BlockBuffer buffer_;
};

void finish(SegmentHeader&, char* block);  // Writes both copies of the header into a zeroed block.
std::optional<SegmentHeader> parse_segment_header(ByteView block);

// A seal in block 0 records that the next segment is durably in use, so a journal never ends with a
// sealed segment. It has a sector of its own: adding it changes no sector of the headers.
void add_seal(const SegmentHeader&, char* block);
bool has_seal(const SegmentHeader&, ByteView block);

// Parse the header at the beginning of a group, or its copy in the group's last block. They return
// it only if it is sound, has this nonce, and is consistent for a segment of `segment_blocks`.
std::optional<GroupHeader> parse_group_header(ByteView bytes, std::uint64_t nonce,
                                              std::uint32_t segment_blocks);
std::optional<GroupHeader> parse_group_copy(ByteView last_block, std::uint64_t nonce,
                                            std::uint32_t segment_blocks);
// For a segment whose block 0 is unreadable: returns the number of the newest group with a sound
// header or copy, or 0 if there is none. Stale sectors must be blanked, so that such a group was
// written during this use of the segment.
std::uint64_t newest_group_in(ByteView segment);
// `group` must contain at least the header and the rows. Returns nothing if the rows are damaged.
std::optional<std::vector<Row>> parse_rows(const GroupHeader&, ByteView group);
std::string payload_of(const GroupHeader&, const Row&, ByteView group);  // Takes the whole group.
bool is_sound(const Row&, ByteView payload);
// Fails with `corrupt` if the entries are damaged.
Result<EntryGroup> entries_of(const Row&, std::string payload);

inline Layout layout_of(const GroupHeader& header) { return Layout(header.stamp_size != 0); }

inline std::size_t rows_end(const GroupHeader& header) {
  return group_header_bytes + header.rows * sizeof(Row);
}

// Returns whether a sector of the group is all zero although it should hold data. Such a sector was
// never written, so the group's sync never finished and nobody was told that the group is durable.
bool has_unwritten_sector(const GroupHeader&, ByteView group);
bool is_zero(ByteView);

}  // namespace cluster::replog::journal
