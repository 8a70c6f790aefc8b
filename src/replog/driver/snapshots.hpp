// Connects a log's state machine and its snapshot files with the core: entries are applied, and
// snapshots are made, sent, fetched and restored. Does nothing for a log without a state machine.
// Node thread only.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "replog/applier.hpp"
#include "replog/driver/log_reader.hpp"
#include "replog/snapshot_transfer.hpp"
#include "replog/state/state_recovery.hpp"

namespace cluster::replog {

class Snapshots {
 public:
  Snapshots(CoreRunner& runner, LogReader& reader, std::size_t chunk_bytes);
  ~Snapshots();

  // Calls `on_progress` after each call of the state.
  void start(DriverSnapshots, const Store&, SessionLimits, std::function<void()> on_progress);

  // The core's actions.
  void write(WriteSnapshot&&);
  void send(SendSnapshot&&);
  void restore(const RestoreState&);
  void make(const MakeSnapshot&);
  void fetch(NodeId from, const SnapshotFetch&);
  void handle(const HandleCopy&);

  void on_slow_message(NodeId from);
  void on_copy_needless();
  void list_copies(Metrics&) const;

  void on_chosen(Position end);
  void on_members(const Configuration&);
  void on_catch_up(NodeId member, Position from);  // The member is sent stored entries.
  // Truncates damaged entries that a `DurableState` has applied, if no member gives them back.
  void drop_damage();
  void fail(const Error&);

  void take(Promise<Position>, const CallOptions&);
  // Completes once the state machine has applied everything before `end`.
  void wait(Position end, Promise<Position>, const runtime::CallTerms&);
  // Reads a part of a snapshot for a caller that is no member.
  void read(std::uint64_t id, std::uint64_t offset, std::size_t bytes_max,
            std::function<void(Result<Bytes>)> done);

  const Applier* applier() const { return applier_.get(); }
  Applier* applier() { return applier_.get(); }
  // Returns why there is no state to use; none if there is a state machine.
  std::optional<Error> refusal() const;

 private:
  struct Copies;

  void send_piece(const SendSnapshot&);
  TransientSnapshots* transient() const { return applier_ ? applier_->transient() : nullptr; }

  CoreRunner& runner_;
  LogReader& reader_;
  std::unique_ptr<Applier> applier_;  // Null without a state machine, like `transfer_`.
  std::unique_ptr<SnapshotTransfer> transfer_;
  std::unique_ptr<Copies> copies_;
  const std::size_t chunk_bytes_;
  NodeId fetched_from_;
  std::uint64_t fetched_id_ = 0;  // The snapshot that is being fetched.
  Time drop_damage_at_ = time_never;
  std::uint64_t reads_ = 0;  // Number of reads by callers that are not members.
};

}  // namespace cluster::replog
