// Keeps a member's snapshots available to others: a snapshot that is being fetched is not removed,
// and reads do not wait for a snapshot that is being made.
//
// Threads: any, unless stated otherwise.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <vector>

#include "cluster/op.hpp"
#include "cluster/types.hpp"
#include "replog/storage/snapshot_files.hpp"
#include "replog/storage/space_guard.hpp"

namespace cluster::replog {

class SnapshotShelf {
 public:
  // How long a snapshot is kept after it was last read, so that an interrupted fetch can continue.
  static constexpr Duration fetch_rest_max = std::chrono::minutes(1);

  explicit SnapshotShelf(std::shared_ptr<SnapshotFiles> files, SnapshotRoom room = {})
      : files_(std::move(files)), room_(room) {}

  SnapshotFiles& files() { return *files_; }
  // Creates a snapshot that fails with `disk_full` before it takes the last free space.
  Result<std::unique_ptr<SnapshotSink>> create(const SnapshotOffered& about,
                                               std::uint64_t expected_bytes) {
    return create_within(*files_, room_, about, expected_bytes);
  }

  // Records that a part of the snapshot was requested.
  void note_fetch(std::uint64_t id, Time now);
  // Returns whether a part was requested in the last `fetch_rest_max`.
  bool is_fetched(std::uint64_t id, Time now) const;
  // Removes all snapshots except the newest two and those that are being fetched. Background
  // thread.
  void clear_up(Time now);

  // Adds short work for the background thread. The next call of `do_short_work` there does it; long
  // work makes such calls between its steps.
  void add_short_work(Callback);
  void do_short_work();

 private:
  std::shared_ptr<SnapshotFiles> files_;
  SnapshotRoom room_;
  mutable std::mutex mutex_;
  // Guarded, like all below. Maps ids to the time of the last request.
  std::map<std::uint64_t, Time> fetched_;
  std::deque<Callback> short_work_;
};

}  // namespace cluster::replog
