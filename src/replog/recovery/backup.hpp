// A backup: everything that a log held before a position, as one stream of bytes. A new cluster can
// be made from it (backup_restore.hpp), by this version or a later one.
//
// The stream begins with eight bytes that identify the format. Frames follow: size and crc32c of
// the body (four bytes each, the lowest first), then the body, which is an encoded part. The parts
// are the head, the bytes of the state machine's snapshot (if there is one), the entries after it
// as applications see them, and the end, which contains the number of entries and a checksum of
// everything before. So damage and truncated files are detected.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "cluster/log.hpp"
#include "cluster/state_machine.hpp"
#include "cluster/types.hpp"
#include "replog/protocol/types.hpp"

namespace cluster::replog {

struct BackupHead {
  struct Snapshot {
    std::uint64_t size = 0;
    std::uint32_t checksum = 0;  // crc32c of the whole snapshot.
    friend bool operator==(const Snapshot&, const Snapshot&) = default;
  };

  ClusterUid cluster;
  NodeId member;      // The member whose replica was backed up.
  Position first{1};  // Beginning of the entries. The snapshot covers everything before.
  Position end{1};    // The backup contains everything before this position.
  // Everything before it was chosen, as that replica knew. Entries from here on may have been
  // chosen.
  Position decided_end{1};
  std::uint64_t term = 0;  // The newest term that the replica knew.
  WallTime taken_at{};
  LogContent content = LogContent::unknown;
  std::optional<Snapshot> snapshot;
  // False: an earlier release wrote it, which also backed up replicas that lack the data.
  bool is_vouched = true;
  std::vector<NodeId> members{};  // Empty: an earlier release wrote it.

  friend bool operator==(const BackupHead&, const BackupHead&) = default;
};

struct BackupEnd {
  std::uint64_t entries = 0;
  std::uint32_t checksum = 0;
  friend bool operator==(const BackupEnd&, const BackupEnd&) = default;
};

// Entries of `Log::propose`, with the headers by which duplicates are recognized.
struct BackupProposals {
  std::vector<Entry> entries;
  friend bool operator==(const BackupProposals&, const BackupProposals&) = default;
};

// `Bytes` is the next piece of the snapshot.
using BackupPart = std::variant<BackupHead, Bytes, std::vector<Entry>, BackupEnd, BackupProposals>;

Bytes encode(const BackupPart&);
Result<BackupPart> decode_backup_part(ByteView);

// Call in this order: `begin`, `put_snapshot` until its size is reached, `put_entries`, `finish`.
class BackupWriter {
 public:
  explicit BackupWriter(SnapshotWriter& out) : out_(out) {}

  Result<void> begin(const BackupHead&);
  Result<void> put_snapshot(ByteView);
  // Ends a snapshot whose size and checksum the head could not know. Returns the bytes that must
  // replace the beginning of the stream.
  std::string amend_head(BackupHead);
  // Entries must be in order and in [first, end).
  Result<void> put_entries(const std::vector<Entry>&);
  Result<void> put_log_entries(std::vector<LogEntry>);  // Leaves out the log's own.
  Result<void> finish();

 private:
  Result<void> put(const BackupPart&);
  template <class Part>
  Result<void> put_in_frames(const std::vector<Entry>&);

  SnapshotWriter& out_;
  BackupHead::Snapshot snapshot_;
  std::uint32_t head_checksum_ = 0;
  std::uint64_t bytes_after_head_ = 0;  // Counts the bodies only.
  std::uint64_t entries_ = 0;
  std::uint32_t checksum_ = 0;
};

// Accepts any bytes as input. After an error nothing more can be read. Earlier parts had valid
// frames, but only the end proves that the whole backup is sound.
class BackupReader {
 public:
  explicit BackupReader(SnapshotReader& in) : in_(in) {}

  // Must be called first. Fails with `corrupt` if this is no backup, and with `unsupported` if a
  // later version made it.
  Result<BackupHead> begin();
  // Returns the next piece of the snapshot or the next entries. Returns `BackupEnd` once, if the
  // whole backup is sound.
  Result<BackupPart> next();

 private:
  Result<std::string> read_exactly(std::size_t);
  Result<BackupPart> read_part();
  Result<void> check(const Bytes& snapshot);
  Result<void> check(const std::vector<Entry>&);
  Result<void> check(const BackupEnd&);

  SnapshotReader& in_;
  std::string rest_;  // Bytes that were read from `in_` and not used yet.
  std::uint64_t offset_ = 0;
  BackupHead head_;
  std::uint64_t snapshot_bytes_ = 0;
  std::uint32_t snapshot_checksum_ = 0;
  std::uint64_t entries_ = 0;
  Position next_;
  std::uint32_t checksum_ = 0;         // Checksum of all bodies that were read.
  std::uint32_t checksum_before_ = 0;  // The same without the last body.
};

// Reads a backup to its end, checks it with `check_has_data`, and returns its head.
struct CheckedBackup {
  BackupHead head;
  std::uint64_t entries = 0;
  bool has_proposals = false;
};
Result<CheckedBackup> check_backup(SnapshotReader&);

// Backs up the directory of a stopped member, with every entry that it has, chosen or not. Fails
// with `address_in_use` if a process has the directory open, with `corrupt` if needed data is
// damaged, with `invalid_argument` for a witness, and with `unsupported` if the data is in a state
// outside the directory.
Result<BackupHead> back_up_directory(const std::string& directory, WallTime now, SnapshotWriter&);

}  // namespace cluster::replog
