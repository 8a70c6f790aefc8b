// Restores the cluster's state and the users' keys at any position that a master's directory still
// covers. It starts from a snapshot or from the beginning and applies the entries after it. It
// changes nothing in the directory.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "master/replica/shared_snapshot.hpp"
#include "replog/protocol/messages.hpp"
#include "replog/recovery/inspection.hpp"

namespace cluster::app {

class Replay {
 public:
  // Fails with `address_in_use` while a master has the directory open, because a write may be in
  // progress.
  static Result<Replay> open(const std::string& directory);

  // States at positions [first, end) can be restored. Entries from `decided_end` on were received
  // but perhaps not decided. They are settled as if this master were the only one left, so the
  // cluster may have decided otherwise.
  Position first() const { return first_; }
  Position end() const { return end_; }
  Position decided_end() const { return decided_end_; }

  struct At {
    registry::SharedState state;
    Position snapshot_end;  // The end of the snapshot that was used. None: it started from nothing.
    std::uint64_t entries = 0;
    std::uint64_t refused = 0;  // Entries that did not fit the state and changed nothing.
    std::uint64_t skipped = 0;  // Entries that could not be decoded.
  };
  // Returns the state after `position`.
  Result<At> at(Position position) const;

 private:
  Replay(std::string directory, replog::Inspection found)
      : directory_(std::move(directory)), found_(std::move(found)) {}
  Result<At> begin(Position position) const;
  static Result<void> apply(const std::vector<Entry>&, At&);
  Result<std::vector<Entry>> read(Position from, Position to, Position& next) const;

  std::string directory_;
  replog::Inspection found_;
  std::vector<replog::SnapshotOffered> snapshots_;  // The newest first.
  std::vector<replog::LogEntry> open_;              // Entries from `decided_end_` on.
  Position first_{1};
  Position end_{1};
  Position decided_end_{1};
};

}  // namespace cluster::app
