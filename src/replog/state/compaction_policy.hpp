// Decides when a state is saved, by a snapshot or a sync, and where the log is cut afterwards.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "cluster/log.hpp"
#include "replog/storage/store.hpp"

namespace cluster::replog {

class CompactionPolicy {
 public:
  // A position where the log may be cut.
  struct Mark {
    Position end;
    std::uint64_t term = 0;
    std::uint64_t bytes = 0;  // Cost of all entries applied before `end`, since the start.
    std::uint64_t data = 0;   // Their data alone.
  };
  // Another member will ask for the entries from `first` on. They are kept within these limits.
  struct Demand {
    Position first;
    std::uint64_t bytes_max = 0;
    std::uint64_t space_max = 0;
  };

  CompactionPolicy(const LogOptions& options, const Store& store)
      : options_(options), policy_(options.snapshots), store_(store) {}

  void pass(Position, const ValueView&);            // The entry is applied.
  void start_at(Position end, std::uint64_t term);  // The state was restored or resumed.
  void allow_cut() { marks_.push_back(at_); }       // The log may be cut at the present position.
  void set_snapshot_size(std::uint64_t size) { snapshot_size_ = size; }

  bool is_due() const;
  // Returns whether the entries from `first` on, which an earlier process applied, are too many.
  bool is_overdue(Position first) const;
  // Returns the present position. The next attempt is due after the usual amount, whether this one
  // fails or not.
  Mark begin_attempt() { return attempt_ = at_; }

  Demand demand_after(const SnapshotOffered& fetched) const;
  Demand demand_from(Position first) const;
  // `copy_bytes` is the size of the state; 0: unknown.
  Demand demand_of_absent(Position first, std::uint64_t copy_bytes, std::uint64_t room) const;
  // Returns where to cut once the state is saved up to `saved`; its `end` is 0 for nowhere.
  // `keeps_tail`: keeps `SnapshotPolicy::keep_bytes` for members that are slightly behind.
  Mark cut(const Mark& saved, const std::optional<Demand>&, const Demand& absent, bool keeps_tail);

 private:
  bool is_worth_rewriting() const;
  std::uint64_t space_between_snapshots() const;
  std::uint64_t within_reserve(std::uint64_t bytes, unsigned divisor) const;

  const LogOptions& options_;
  const SnapshotPolicy policy_;
  const Store& store_;
  Mark at_{Position(1)};
  Mark attempt_{Position(1)};
  std::deque<Mark> marks_;           // Newest last.
  std::uint64_t snapshot_size_ = 0;  // Size of the newest snapshot of a state in memory.
};

}  // namespace cluster::replog
