// A journal on a simulated disk, and ways to fill it.
#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "replog/journal/journal_keeper.hpp"
#include "replog/journal/journal_recovery.hpp"
#include "replog/journal/journal_store.hpp"
#include "tests/unit/replog/faulty_files.hpp"
#include "tests/unit/replog/store_model.hpp"

namespace cluster::replog::test {

inline JournalOptions small() {
  JournalOptions options;
  options.segment_bytes = 64 << 10;
  options.bytes_max = 2 << 20;
  options.has_thread = false;
  options.seed = 5;
  return options;
}

// A journal on a simulated disk, and its expected content.
struct Journal {
  FaultyDisk disk{1};
  Model model;
  JournalOptions options = small();
  std::unique_ptr<Store> store;

  explicit Journal(std::uint64_t segment_bytes = small().segment_bytes,
                   std::uint32_t version = journal::format_version) {
    options.version = version;
    options.segment_bytes = segment_bytes;
    options.bytes_max = std::max(options.bytes_max, 8 * segment_bytes);
    static_cast<void>(open(true));
  }

  Result<Recovered> open(bool is_new = false) {
    store.reset();
    auto opened = open_journal_on(std::make_unique<FaultyFolder>(disk), mine, is_new, options);
    if (!opened) return std::move(opened).error();
    store = *std::move(opened);
    return store->recover(1 << 20);
  }
  void commit(const std::vector<Change>& changes) {
    cluster::replog::test::commit(*store, changes);
    model.apply(changes);
  }
  std::string& bytes(const std::string& name) { return disk.names.at(name)->now; }
  // Changes the disk's content without the store's knowledge.
  void change(const std::string& name, const std::function<void(std::string&)>& how) {
    auto& inode = *disk.names.at(name);
    how(inode.now);
    how(inode.durable);
  }
};

inline const std::string first_segment = "000000000001.segment";

inline void fill(Journal& journal, std::uint64_t from, std::uint64_t to, std::size_t size = 100) {
  for (std::uint64_t at = from; at < to; ++at) {
    journal.commit(
        {PutEntry{entry(at, ballot(at), std::string(size, static_cast<char>('a' + at % 26)))}});
  }
}

// Writes the entries [from, to), and keeps only the last few. Old segments are then recycled.
inline void fill_and_truncate(Journal& journal, std::uint64_t from, std::uint64_t to) {
  for (std::uint64_t at = from; at < to; ++at) {
    journal.commit({PutEntry{entry(at, ballot(at), std::string(3000, 'd'))},
                    TruncatePrefix{Position(std::max<std::uint64_t>(at, 4) - 3), 1}});
  }
}

// Returns the name and the header of the newest segment that is in use.
inline std::pair<std::string, journal::SegmentHeader> active_segment(Journal& journal) {
  std::pair<std::string, journal::SegmentHeader> active;
  for (const auto& [name, inode] : journal.disk.names) {
    const auto header = journal::parse_segment_header(inode->now);
    if (header && !journal::is_spare_name(name)) active = {name, *header};
  }
  return active;
}

// Leaves a segment as a crash before its seal does, or as release 1.0.0 wrote it.
inline void remove_seal(std::string& segment) { std::fill_n(segment.begin() + 512, 512, '\0'); }

}  // namespace cluster::replog::test
