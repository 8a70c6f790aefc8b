// Moves pieces of snapshots between files and members, on the background thread: reads those that
// are sent and writes those that are fetched. A read goes before the rest of a snapshot that is
// being made. Lives on the node thread.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <tuple>
#include <utility>

#include "replog/protocol/core/effects.hpp"
#include "replog/storage/snapshot_shelf.hpp"
#include "runtime/host.hpp"

namespace cluster::replog {

class SnapshotTransfer {
 public:
  SnapshotTransfer(runtime::Host& host, std::shared_ptr<SnapshotShelf> shelf,
                   std::shared_ptr<runtime::WorkQueue> background)
      : host_(host), shelf_(std::move(shelf)), background_(std::move(background)) {}

  // Calls `done(is_last, result)` when the piece is written. After the last piece, the snapshot is
  // durable.
  void write(WriteSnapshot, std::function<void(bool, Result<void>)> done);
  // Removes an incomplete snapshot. The next piece must be a first one.
  void abandon() {
    if (writing_) background_->post([writing = std::move(writing_)] {});
  }
  // Does not call `done` if the same member has already asked for the same piece and still waits
  // for it.
  void read(const SendSnapshot&, std::function<void(Result<Bytes>)> done);

 private:
  runtime::Host& host_;
  std::shared_ptr<SnapshotShelf> shelf_;
  std::shared_ptr<runtime::WorkQueue> background_;
  // Member, snapshot id, offset.
  std::set<std::tuple<NodeId, std::uint64_t, std::uint64_t>> reading_;
  struct Writing {
    std::unique_ptr<SnapshotSink> sink;  // Background thread.
  };
  std::shared_ptr<Writing> writing_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::replog
