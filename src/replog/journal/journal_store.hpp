// The store in a journal: preallocated segments, one sync for each group. See
// docs/internals/journal.md.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "cluster/op.hpp"
#include "replog/journal/journal_files.hpp"
#include "replog/journal/journal_format.hpp"
#include "replog/storage/directory.hpp"
#include "replog/storage/store.hpp"

namespace cluster::replog {

struct JournalOptions {
  std::uint64_t bytes_max = std::uint64_t{64} << 30;  // Limit for all files; writes beyond it fail.
  std::uint64_t segment_bytes = 16 << 20;             // Lowered if `bytes_max` requires it.
  // True: the store's own thread prepares segments; false: `commit` does it in small steps.
  bool has_thread = true;
  // If set, prepares segments there, in small steps, and the store has no thread.
  std::function<void(Callback)> prepare_on;
  std::uint64_t seed = 0;            // Seed of the segments' nonces; 0: from the system.
  std::uint64_t reserved_bytes = 0;  // See `LogOptions`.
  // The format of a new journal. An existing one keeps its own until `allow_newest_format`.
  std::uint32_t version = journal::format_version;
};

// Opens or creates the store of an open directory, and keeps the directory. Fails with `corrupt`,
// `storage`, `permission` or `unsupported`.
Result<std::unique_ptr<Store>> open_journal_store(std::unique_ptr<Directory>,
                                                  const JournalOptions& options = {});

// Does the same with given files. `is_new`: the identity does not exist yet, so nothing was ever
// durable.
Result<std::unique_ptr<Store>> open_journal_on(std::unique_ptr<journal::Folder>, const Identity&,
                                               bool is_new, const JournalOptions&);

}  // namespace cluster::replog
