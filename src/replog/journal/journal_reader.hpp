// Reads entries from the groups of one segment, and checks each against its checksum.
//
// Groups that are read in sequence are read ahead in growing ranges: a single append takes a block
// of its own, and one system call for each would make a restart take seconds.
#pragma once

#include "replog/journal/journal_files.hpp"
#include "replog/journal/journal_format.hpp"

namespace cluster::replog::journal {

enum class ReadFrom : std::uint8_t { cache, disk };

class EntryReader {
 public:
  EntryReader(std::shared_ptr<const File> file, std::uint64_t nonce, std::uint32_t blocks,
              ReadFrom from)
      : file_(std::move(file)), nonce_(nonce), blocks_(blocks), from_(from) {}

  // Selects the group at `block`. Returns false if its header or rows cannot be read. All groups
  // before `written_end` are durable; read-ahead stops there, because data written later would be
  // missing from the buffer.
  bool load(std::uint32_t block, std::uint32_t blocks, std::uint32_t written_end);
  // Fails with `corrupt` if the entry is damaged or the disk cannot read it. `index` is that of
  // `Extent::record`.
  Result<LogEntry> entry(std::uint32_t index, Position);

 private:
  Result<EntryGroup> read_row(const Row&);
  // Returns bytes of the selected group, or nothing if the disk cannot read them.
  std::optional<ByteView> bytes(std::size_t offset, std::size_t size);
  bool fill(std::size_t first_block, std::size_t count);
  bool read(std::size_t first_block, std::size_t count);

  std::shared_ptr<const File> file_;
  std::uint64_t nonce_;
  std::uint32_t blocks_;
  ReadFrom from_;

  std::uint32_t group_block_ = 0;  // 0: no group is selected.
  std::uint32_t group_blocks_ = 0;
  std::uint32_t written_end_ = 0;
  Layout layout_{false};
  std::vector<Row> rows_;
  std::vector<std::uint32_t> record_ends_;  // For each row, the index after its last record.
  // The last row that was read. It is kept for the next entries of a run.
  const Row* row_ = nullptr;
  Result<EntryGroup> entries_ = Error{};
  BlockBuffer window_;            // Blocks of the segment that were read,
  std::size_t window_first_ = 0;  // beginning with this one.
  std::size_t ahead_ = 0;         // Number of blocks to read ahead; 0: only the rest of the group.
};

}  // namespace cluster::replog::journal
