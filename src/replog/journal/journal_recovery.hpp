// Reads a journal's files after a restart, or for inspection. Does not write.
#pragma once

#include <map>

#include "replog/journal/journal_files.hpp"
#include "replog/journal/journal_scan.hpp"

namespace cluster::replog::journal {

struct Segment {
  std::uint64_t sequence = 0;
  std::uint64_t nonce = 0;
  std::uint32_t blocks = 0;
  std::shared_ptr<File> file;
  PositionRange positions{};      // Contains the positions of all its entries; empty: unknown.
  std::uint32_t written_end = 0;  // All groups before this block are durable.
  // It has stamps and no known damage, so its file can be used again without zeroing.
  bool is_reusable = false;
};

// A part of the journal that is damaged.
struct Finding {
  std::string file;
  std::uint64_t offset = 0;
  std::uint64_t bytes = 0;
  std::vector<PositionRange> positions;  // Positions of entries that it may have held.
  std::string what;
};

// The last group, as the next group's header must describe it.
struct LastGroup {
  std::uint64_t number = 0;
  std::uint32_t checksum = 0;
  std::uint32_t blocks = 0;
  std::uint64_t first = 0;
  std::uint64_t end = 0;
};

struct Recovery {
  // Segments in use, by sequence; empty: the journal is new.
  std::map<std::uint64_t, Segment> segments;
  // Headers of the segments without a seal, in order: the last one, and those whose successor was
  // started just before a crash or by an earlier release.
  std::vector<SegmentHeader> unsealed;
  State state;
  Bytes configuration;  // Encoded; empty if there is none.
  Index index;
  LastGroup last;
  std::uint32_t end_block = 1;  // In the last segment: where the next group begins,
  // and the end of what was written after that and never became durable.
  std::uint32_t dirty_end = 0;
  std::vector<std::uint64_t> dirty_segments;  // Ready segments that are not all zero.
  std::vector<std::uint64_t> old_segments;    // Segments that are no longer needed.
  std::vector<std::string> spares;
  std::uint64_t last_file = 0;  // The highest sequence of any file.
  std::uint64_t bytes = 0;      // Size of all files.
  std::vector<Finding> findings;
  // Set if this replica must stop, because it may have lost a promise.
  std::optional<Error> fatal;
  std::uint64_t groups = 0;  // Number of groups that were checked.
};

struct RecoveryOptions {
  Identity identity;              // Segments of another identity are an error; all 0: accept any.
  bool reads_everything = false;  // Read every group and payload, even if a catalog describes them.
  bool is_new = false;            // The directory has no identity yet, so it needs no segment.
};

Result<Recovery> recover_journal(Folder&, const RecoveryOptions&);

}  // namespace cluster::replog::journal
