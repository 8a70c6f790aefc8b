// Saves a log's state and truncates the log behind it: a state in memory by a snapshot, a
// `DurableState` by a sync. Also takes the snapshots that callers and members ask for. Node thread
// only.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "replog/driver/core_runner.hpp"
#include "replog/state/compaction_policy.hpp"
#include "replog/state/entry_space.hpp"
#include "replog/state/state_threads.hpp"
#include "replog/state/transient_snapshots.hpp"

namespace cluster::replog {

// How much of the covered entries a compaction drops.
enum class Compaction : std::uint8_t {
  usual,    // As the `SnapshotPolicy` says.
  overdue,  // All but those that another member needs.
  tight,    // All but those that a member needs after a snapshot that it fetches.
  urgent,   // All.
};

// Returns the error of a call that stops waiting for the state; `why` is timed_out or cancelled.
Error state_call_given_up(Errc why, Outcome);

class Compactor {
 public:
  Compactor(CoreRunner&, const Store&, StateThreads&, std::shared_ptr<SnapshotShelf>);

  void pass(Position at, const ValueView& value) { policy_.pass(at, value); }
  void on_restored(const SnapshotOffered&);
  void on_resumed(const StatePlace&);

  void request_export(StateExport, Promise<Position>, const runtime::CallTerms&);
  void begin_export(const StatePlace& place);  // Like `begin_due`, for these requests.

  // Requests, which `begin_due` carries out.
  void request(Compaction);
  void request_snapshot(Promise<Position>, const runtime::CallTerms&);
  void request_snapshot_for_member();
  // Begins the work that is due for the state, which is idle at `place`.
  void begin_due(const StatePlace& place);
  // A state has one snapshot job at a time. Returns false if another one is running or requested.
  bool borrow_job() {
    return !is_asked_ && snapshot_calls_.empty() && exports_.empty() &&
           !std::exchange(is_writing_, true);
  }
  void return_job() { is_writing_ = false; }

  TransientSnapshots* transient() const { return transient_.get(); }  // Null for a state in memory.
  std::uint64_t snapshots() const { return snapshots_; }
  SpacePressure pressure() const { return space_.measure(transient_ ? 0 : snapshot_bytes_); }
  const EntrySpace& space() const { return space_; }
  bool is_failing() const { return is_failing_; }  // The last compaction got no snapshot.
  void stop(const Error& why) {
    snapshot_calls_.fail(why);
    exports_.fail(why);
  }

 private:
  using Mark = CompactionPolicy::Mark;

  void sync(const StatePlace&, bool then_snapshot);
  void begin_snapshot(const StatePlace&);
  void write_snapshot(const StatePlace&, const Mark&);
  void end_snapshot(const Mark&, const Result<SnapshotOffered>&);
  void note_offered(const SnapshotOffered& made);
  std::optional<CompactionPolicy::Demand> demand() const;
  CompactionPolicy::Demand demand_of_absent() const;
  Mark cut(const Mark& saved);
  void truncate(const Mark& saved);

  CoreRunner& runner_;
  StateThreads& threads_;
  const std::shared_ptr<SnapshotShelf> shelf_;
  CompactionPolicy policy_;
  EntrySpace space_;
  std::unique_ptr<TransientSnapshots> transient_;

  std::optional<Compaction> requested_;
  Position overdue_end_;              // Earlier processes left too many entries before it.
  std::uint64_t snapshot_bytes_ = 0;  // Size of the last snapshot that was made or restored.
  bool is_failing_ = false;
  Position held_from_;  // The demand that limited the last tight compaction.
  bool is_wanted_by_member_ = false;
  bool is_asked_ = false;        // A snapshot follows the running sync.
  int lacks_of_room_ = 0;        // Counts the latest snapshots that found no room.
  Time retry_at_ = Time::min();  // Members and the host must wait until then, after a failure.
  bool is_writing_ = false;      // A snapshot is being made.
  // For a state in memory: the newest snapshot, after older ones that other members still fetch.
  std::vector<SnapshotOffered> offered_;
  std::uint64_t attempts_ = 0;  // Number of snapshots that were begun.
  std::uint64_t snapshots_ = 0;
  // Callers that wait for a snapshot, with the attempt that will answer them.
  runtime::CallList<Position, std::uint64_t> snapshot_calls_;
  using SharedExport = std::shared_ptr<const StateExport>;
  runtime::CallList<Position, SharedExport> exports_{
      runner_.calls(),
      [](const SharedExport&, Errc why) { return state_call_given_up(why, Outcome::not_applied); }};
};

}  // namespace cluster::replog
