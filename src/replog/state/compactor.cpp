#include "replog/state/compactor.hpp"

#include <algorithm>
#include <utility>

namespace cluster::replog {
namespace {

constexpr std::uint64_t costly_copy_bytes_min = 1u << 20;

}  // namespace

Error state_call_given_up(Errc why, Outcome outcome) {
  if (why == Errc::cancelled) return runtime::cancelled_error(outcome);
  return {Errc::timed_out, "the state machine did not get there in time", outcome};
}

Compactor::Compactor(CoreRunner& runner, const Store& store, StateThreads& threads,
                     std::shared_ptr<SnapshotShelf> shelf)
    : runner_(runner),
      threads_(threads),
      shelf_(std::move(shelf)),
      policy_(runner.options(), store),
      space_(runner, store, shelf_->files()),
      snapshot_calls_(runner.calls(), [this](std::uint64_t attempt, Errc why) {
        return state_call_given_up(why,
                                   attempt <= attempts_ ? Outcome::maybe : Outcome::not_applied);
      }) {
  if (durable_state(runner.options()) == nullptr) return;
  transient_ = std::make_unique<TransientSnapshots>(runner, shelf_, threads.background());
}

void Compactor::on_restored(const SnapshotOffered& snapshot) {
  policy_.start_at(snapshot.end, snapshot.term);
  snapshot_bytes_ = snapshot.size;
  if (transient_) return transient_->on_synced(snapshot.end);
  offered_ = {snapshot};
  policy_.set_snapshot_size(snapshot.size);
}

void Compactor::on_resumed(const StatePlace& place) {
  policy_.start_at(place.end, place.term);
  // Otherwise a process that is restarted often would never truncate its log.
  if (!policy_.is_overdue(runner_.core().kept_from())) return;
  policy_.allow_cut();
  overdue_end_ = place.end;
  request(Compaction::overdue);
}

// A host repeats its request for as long as its store is filling.
void Compactor::request(Compaction how) {
  if (!transient_ && runner_.host().now() < retry_at_) return;
  const auto needed = how == Compaction::tight ? demand() : std::nullopt;
  if (needed && needed->first == held_from_) return;
  requested_ = std::max(requested_.value_or(how), how);
}

void Compactor::request_snapshot(Promise<Position> promise, const runtime::CallTerms& terms) {
  snapshot_calls_.add(attempts_ + 1, std::move(promise), terms);
}

// The member repeats its request until it gets an offer.
void Compactor::request_snapshot_for_member() {
  if (!is_writing_ && runner_.host().now() >= retry_at_) is_wanted_by_member_ = true;
}

void Compactor::begin_due(const StatePlace& place) {
  // At the start it was not known yet that no member needs those entries.
  if (overdue_end_ && runner_.core().needed_from(runner_.host().now()) >= overdue_end_) {
    if (runner_.core().kept_from() < overdue_end_) request(Compaction::overdue);
    overdue_end_ = Position{};
  }
  const bool is_asked = !is_writing_ && (is_wanted_by_member_ || !snapshot_calls_.empty());
  if (transient_) {
    // The log cannot be cut at a state that is ahead of it.
    const bool is_requested =
        requested_ == Compaction::usual || (requested_ && place.end <= runner_.core().chosen_end());
    if (is_asked || is_requested || policy_.is_due() || transient_->awaits_sync(place.end)) {
      sync(place, is_asked);
    }
    return;
  }
  if (is_writing_) return;
  const bool is_saved = !offered_.empty() && offered_.back().end == place.end;
  if (is_asked || policy_.is_due() || (requested_ && !is_saved)) return begin_snapshot(place);
  if (requested_) truncate(policy_.begin_attempt());
}

// A snapshot also follows a sync, so that a crash never leaves the state behind its own snapshot.
void Compactor::sync(const StatePlace& place, bool then_snapshot) {
  is_asked_ = then_snapshot;
  const Mark saved = policy_.begin_attempt();
  threads_.call([place](StateCalls& state) { return state.sync(place); },
                [this, place, saved, then_snapshot](const Result<void>& synced) {
                  if (!synced) return runner_.fail(synced.error());
                  transient_->on_synced(place.end);
                  is_asked_ = false;
                  if (then_snapshot) begin_snapshot(place);
                  truncate(saved);
                });
}

void Compactor::begin_snapshot(const StatePlace& place) {
  is_writing_ = true;
  is_wanted_by_member_ = false;
  attempts_ += 1;
  threads_.call([](StateCalls& state) { return state.begin_snapshot(); },
                [this, place, mark = policy_.begin_attempt()](const Result<void>& begun) {
                  begun ? write_snapshot(place, mark) : end_snapshot(mark, begun.error());
                });
}

void Compactor::write_snapshot(const StatePlace& place, const Mark& mark) {
  runtime::Host& host = runner_.host();
  SnapshotOffered about{.end = place.end,
                        .term = place.term,
                        .configuration = place.configuration,
                        .id = host.random_seed() | 1};
  if (transient_) transient_->reserve(about.id, about.end);
  threads_.run_in_background(
      [&host, about](StateCalls& state) { return state.write_snapshot(about, host.now()); },
      [this, mark, id = about.id](const Result<SnapshotOffered>& made) {
        if (transient_) made ? transient_->add(*made, true) : transient_->drop(id);
        end_snapshot(mark, made);
      });
}

void Compactor::end_snapshot(const Mark& mark, const Result<SnapshotOffered>& made) {
  is_failing_ = !made && !transient_;
  if (made) {
    lacks_of_room_ = 0;
    snapshots_ += 1;
    snapshot_bytes_ = made->size;
    runner_.log().info("made a snapshot", "end", mark.end, "bytes", made->size);
    if (!transient_) note_offered(*made);
    const Mark first = transient_ ? Mark{} : cut(mark);
    runner_.step([&](Core& core, Effects& effects) {
      core.on_snapshot(*made, effects);
      core.on_base(first.end, first.term, effects);
    });
  } else {
    runner_.log().warning("no snapshot was made", "why", made.error().message());
    retry_at_ = runner_.host().now() + runner_.options().election_timeout * (4 << lacks_of_room_);
    if (made.error().code == Errc::disk_full)
      lacks_of_room_ = std::min(lacks_of_room_ + 1, transient_ ? 6 : 2);
    if (!transient_) requested_.reset();
  }
  const Result<Position> result = made ? Result<Position>(mark.end) : made.error();
  snapshot_calls_.settle([&](std::uint64_t attempt) -> std::optional<Result<Position>> {
    return attempt <= attempts_ ? std::optional(result) : std::nullopt;
  });
  is_writing_ = false;
}

void Compactor::note_offered(const SnapshotOffered& made) {
  std::erase_if(offered_, [&](const SnapshotOffered& one) {
    return !shelf_->is_fetched(one.id, runner_.host().now());
  });
  offered_.push_back(made);
  policy_.set_snapshot_size(made.size);
}

std::optional<CompactionPolicy::Demand> Compactor::demand() const {
  if (transient_) {
    const std::optional<Position> first = transient_->first_needed();
    return first ? std::optional(policy_.demand_from(*first)) : std::nullopt;
  }
  for (const SnapshotOffered& one : offered_) {
    if (shelf_->is_fetched(one.id, runner_.host().now())) return policy_.demand_after(one);
  }
  return std::nullopt;
}

CompactionPolicy::Demand Compactor::demand_of_absent() const {
  const std::uint64_t estimate = threads_.calls().synced_state_bytes();
  const std::uint64_t measured = snapshot_bytes_ >= costly_copy_bytes_min ? snapshot_bytes_ : 0;
  return policy_.demand_of_absent(runner_.core().needed_from(runner_.host().now()),
                                  estimate != 0 ? estimate : measured, space_.room_for_absent());
}

Compactor::Mark Compactor::cut(const Mark& saved) {
  const Compaction how = std::exchange(requested_, std::nullopt).value_or(Compaction::usual);
  const auto needed = how == Compaction::urgent ? std::nullopt : demand();
  if (needed && how == Compaction::tight) held_from_ = needed->first;
  const auto absent = how < Compaction::tight ? demand_of_absent() : CompactionPolicy::Demand{};
  return policy_.cut(saved, needed, absent, how == Compaction::usual);
}

void Compactor::truncate(const Mark& saved) {
  const Mark first = cut(saved);
  if (first.end > runner_.core().chosen_end()) return;
  runner_.step([&](Core& core, Effects& effects) { core.on_base(first.end, first.term, effects); });
}

}  // namespace cluster::replog
