// Stores a member's snapshots. A snapshot is either complete or does not exist, and each of its
// blocks has a checksum.
//
// A snapshot is described by what is offered to other members: its end, the term and the members at
// that position, its size and checksum. `id` identifies it; two snapshots with the same id have the
// same bytes.
//
// Threads: one call at a time; `read` and `open` on any thread, at any time.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "cluster/state_machine.hpp"
#include "replog/protocol/messages.hpp"
#include "replog/storage/disk_space.hpp"

namespace cluster::replog {

// A snapshot that is being written. If this is destroyed before `finish`, nothing remains.
class SnapshotSink : public SnapshotWriter {
 public:
  // Makes the snapshot durable. Fails with `corrupt` if a size or checksum was given and does not
  // match.
  virtual Result<SnapshotOffered> finish() = 0;
  virtual std::uint64_t allocated_bytes() const { return 0; }  // They need no free space.
};

class SnapshotFiles {
 public:
  virtual ~SnapshotFiles() = default;

  // Returns the sound snapshots, newest first, and removes unfinished ones. Reads them completely.
  virtual Result<std::vector<SnapshotOffered>> recover() = 0;
  // Does the same, but need not read more than their descriptions.
  virtual Result<std::vector<SnapshotOffered>> recover_unread() { return recover(); }
  // If `size` and `checksum` are 0, any content is accepted. Replaces a snapshot with the same id.
  virtual Result<std::unique_ptr<SnapshotSink>> create(const SnapshotOffered&) = 0;
  virtual Result<std::unique_ptr<SnapshotReader>> open(std::uint64_t id) const = 0;
  // Reads up to `bytes_max` from `offset` on; returns nothing at the end. Fails with `not_found` if
  // there is no such snapshot.
  virtual Result<Bytes> read(std::uint64_t id, std::uint64_t offset,
                             std::size_t bytes_max) const = 0;
  // Removes all snapshots except the newest `count` and those whose ids are in `wanted`.
  virtual void keep_newest(std::size_t count, const std::vector<std::uint64_t>& wanted) = 0;
  virtual DiskSpace space() const { return {}; }  // May be called on any thread, at any time.

  // Records durably that a `DurableState` must not be used until it has been restored.
  virtual Result<void> mark_state_incomplete(bool is_incomplete) = 0;
  virtual bool is_state_incomplete() const = 0;
};

// Stores snapshots as files in `directory`, which is created if it is missing. `reserved_bytes` are
// allocated in advance for each file.
Result<std::unique_ptr<SnapshotFiles>> open_snapshot_files(const std::string& directory,
                                                           std::uint64_t reserved_bytes = 0);

// Returns the sound snapshots in `directory`, newest first, or none if the directory does not
// exist. Reads them completely and changes nothing.
Result<std::vector<SnapshotOffered>> list_snapshots(const std::string& directory);

}  // namespace cluster::replog
