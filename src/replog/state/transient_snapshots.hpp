// The snapshots of a `DurableState`, which exist only while a member or a backup needs them. This
// class deletes their files, and knows which entries their readers need next. Node thread only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "replog/driver/core_runner.hpp"
#include "replog/storage/snapshot_shelf.hpp"

namespace cluster::replog {

class TransientSnapshots {
 public:
  TransientSnapshots(CoreRunner&, std::shared_ptr<SnapshotShelf>,
                     std::shared_ptr<runtime::WorkQueue> background);

  // The snapshot is written or fetched from now on, until `add` or `drop`. The entries from
  // `keeps_from` on are kept for its readers.
  void reserve(std::uint64_t id, Position keeps_from = {}) { kept_[id] = {keeps_from, time_never}; }
  void drop(std::uint64_t id) { kept_.erase(id); }
  // The file is complete. With `awaits_readers`, it stays for a while even if nobody reads it.
  void add(const SnapshotOffered&, bool awaits_readers);

  void on_read(std::uint64_t id);
  void on_catch_up(NodeId member, Position from);  // The member is sent stored entries.
  void forget_catch_up(NodeId member) { catching_up_.erase(member); }
  void on_synced(Position end);  // The state is durable up to `end`.

  // Returns the first entry that another member is going to ask for.
  std::optional<Position> first_needed() const;
  // Returns whether a sync at `applied_end` would make a snapshot unnecessary for this member.
  bool awaits_sync(Position applied_end) const;
  void remove_other_files();

 private:
  struct Use {
    Position next;  // The first entry that the user lacks.
    Time until;     // `time_never`: the file is not complete yet.
  };

  void expire();

  CoreRunner& runner_;
  const std::shared_ptr<SnapshotShelf> shelf_;
  const std::shared_ptr<runtime::WorkQueue> background_;
  const std::unique_ptr<runtime::Alarm> alarm_;
  std::map<std::uint64_t, Use> kept_;  // By snapshot id.
  std::map<NodeId, Use> catching_up_;
  Position synced_end_;
};

}  // namespace cluster::replog
