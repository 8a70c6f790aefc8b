// The streams through which a state writes and reads its snapshots. They stop early when the
// snapshot is not wanted any more, and remember an error, in case the state ignores it.
#pragma once

#include <atomic>
#include <functional>

#include "replog/state/checkpoint.hpp"
#include "replog/storage/snapshot_shelf.hpp"

namespace cluster::replog {

struct SnapshotAccess {
  SnapshotShelf& shelf;
  const std::atomic<bool>& is_cancelled;
  // True on the background thread: short work on other snapshots runs between the parts.
  bool yields = true;
};

Result<void> run_snapshot_job(SnapshotAccess, const SnapshotHead&, SnapshotJob, SnapshotWriter&);
// Runs the job, and makes the snapshot durable.
Result<SnapshotOffered> write_state_snapshot(SnapshotAccess, const SnapshotOffered& about,
                                             const SnapshotHead&, SnapshotJob);

// Calls `use` with the snapshot's head and a reader of the application's bytes.
Result<void> read_state_snapshot(
    SnapshotAccess, std::uint64_t id,
    const std::function<Result<void>(const SnapshotHead&, SnapshotReader&)>& use);

}  // namespace cluster::replog
