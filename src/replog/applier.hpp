// Decides what a log's state does next: restore a snapshot, be saved, or apply the next entries.
// The next call starts when the last has returned. The parts in src/replog/state/ make the calls
// and decide about compaction. Node thread only.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "cluster/log.hpp"
#include "replog/driver/log_reader.hpp"
#include "replog/state/compactor.hpp"
#include "replog/state/state_queries.hpp"

namespace cluster::replog {

class Applier {
 public:
  // Calls `on_progress` after each call of the state.
  Applier(CoreRunner&, LogReader&, const Store&, std::shared_ptr<SnapshotShelf>, SessionLimits,
          std::function<void()> on_progress);
  Applier(const Applier&) = delete;
  Applier& operator=(const Applier&) = delete;

  // Continues at the checkpoint of a `DurableState`. Must precede all other work.
  void resume(const Checkpoint&, SessionTable);
  // Stops the replica if the state resumed after `end`, which is all that any member has chosen.
  void check_resumed_within(Position end);
  // Tells the applier that entries before `end` can be read.
  void advance(Position end);
  // Replaces the state by this snapshot, whatever was applied before. With `others_serve`, other
  // members serve meanwhile, so the restore yields to them on processors that they may share.
  void restore(const SnapshotOffered&, bool others_serve = false);
  void take_snapshot(Promise<Position>, const runtime::CallTerms&);
  void take_snapshot_for_member();
  void compact(Compaction);
  void export_state(StateExport, Promise<Position>, const runtime::CallTerms&);
  // Completes once every entry before `end` is applied.
  void wait(Position end, Promise<Position>, const runtime::CallTerms&);
  // Asks the state between two of its other calls. Must follow a `wait`.
  void query(Bytes request, Promise<QueryAnswer>, const runtime::CallTerms&);
  // Reports the outcomes of all proposals in the log's order, and each restore, which skips some.
  // It also skips those of a batch that begins while `are_awaited` returns false.
  void observe_proposals(std::function<bool()> are_awaited,
                         std::function<void(std::span<const ProposalOutcome>)> on_outcomes,
                         std::function<void()> on_restored);

  // For copies. `turn` runs when the state is idle at `place()`, and may begin one call of it.
  void when_idle(Callback turn);
  const StatePlace& place() const { return at_; }
  StateThreads& threads() { return threads_; }
  bool borrow_job() { return compactor_.borrow_job(); }
  void return_job() { compactor_.return_job(); }
  // The state counts as being restored until one of the two calls that follow.
  void begin_replacing(Position end) { restoring_end_ = end; }
  void end_replacing(const SnapshotOffered& reached);
  void give_up_replacing(bool is_state_lost);

  // Counts the entries that the state is applying now.
  Position applied_end() const { return at_.end; }
  Position finished_end() const { return finished_end_; }
  // The end of the snapshot that is restored now or next; none if there is none.
  Position restoring_end() const { return restore_ ? restore_->snapshot.end : restoring_end_; }
  // Sets the members, unless a snapshot or an entry has already named them.
  void know_members(const Configuration& members) {
    if (at_.configuration.is_empty()) at_.configuration = members;
  }
  bool has_backlog() const;  // True if chosen entries wait for nothing but the calls of the state.
  const Compactor& compactor() const { return compactor_; }
  const StateThreads& threads() const { return threads_; }
  TransientSnapshots* transient() const { return compactor_.transient(); }
  std::uint64_t snapshots() const { return compactor_.snapshots(); }
  std::uint64_t restores() const { return restores_; }
  void stop(const Error& why);  // Applies nothing more and completes all waiting calls with `why`.

 private:
  struct Restore {
    SnapshotOffered snapshot;
    bool others_serve;
  };

  bool is_idle() const { return !threads_.is_busy() && !restoring_end_ && !stopped_; }
  void run();
  bool apply_next();  // Returns false when there is nothing to apply now.
  void answer_queries();
  void warn_of_large_checkpoints();
  void pass(Position, const ValueView&);
  void check_resumed_term();
  void fail_as_foreign(const std::string& why);
  void begin_restore();
  void read_in_background(const Restore&, runtime::BackgroundRestore::Job);
  void end_restore(const SnapshotOffered&);
  void complete_waiting();
  void on_restore_failed(const SnapshotOffered&, const Error&);

  CoreRunner& runner_;
  LogReader& reader_;
  StateThreads threads_;
  Compactor compactor_;
  StateQueries queries_{runner_.host(), runner_.calls(), threads_};
  Position queried_end_;  // A lost state may return with less than the queries' barriers saw.
  bool had_query_turn_ = false;  // The state's last call answered queries.
  std::size_t checkpoint_warning_bytes_ = 128u << 10;

  StatePlace at_;
  Position finished_end_{1};  // The state has returned from all entries before it.
  Position readable_end_{1};
  Position resumed_end_;
  bool is_term_unchecked_ = false;  // The checkpoint was not compared with the log yet.
  std::optional<Restore> restore_;  // The restore to do next.
  Position restoring_end_;
  std::deque<Callback> turns_;
  std::optional<Error> stopped_;  // Why the applier was stopped.
  std::uint64_t restores_ = 0;

  runtime::CallList<Position, Position> waiting_;  // Callers that wait until a position is applied.
  std::function<bool()> are_outcomes_awaited_;
  std::function<void(std::span<const ProposalOutcome>)> on_outcomes_;
  std::function<void()> on_restored_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::replog
