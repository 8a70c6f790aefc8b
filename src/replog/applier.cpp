#include "replog/applier.hpp"

#include <algorithm>
#include <utility>

namespace cluster::replog {
namespace {

constexpr std::size_t apply_bytes_max = 1u << 20;
// Reading a smaller snapshot takes no noticeable time, so it need not yield.
constexpr std::size_t aside_bytes_min = 1u << 20;

StateOwner state_owner(const CoreRunner& runner) {
  return {runner.identity().cluster, runner.log_id()};
}

}  // namespace

Applier::Applier(CoreRunner& runner, LogReader& reader, const Store& store,
                 std::shared_ptr<SnapshotShelf> shelf, SessionLimits limits,
                 std::function<void()> on_progress)
    : runner_(runner),
      reader_(reader),
      threads_(runner.host(), runner.options(),
               std::make_shared<StateCalls>(runner.options(), state_owner(runner), limits, shelf),
               [this, on_progress = std::move(on_progress)] {
                 on_progress();  // The replica is ready by the time a barrier ends.
                 complete_waiting();
                 run();
                 on_progress();
               }),
      compactor_(runner, store, threads_, shelf),
      waiting_(runner.calls(), [this](Position, Errc why) {
        return runner_.with_cause(state_call_given_up(why, Outcome::not_applied));
      }) {}

void Applier::resume(const Checkpoint& checkpoint, SessionTable sessions) {
  runner_.log().info("resumes the state", "end", checkpoint.place.end);
  threads_.calls().use_sessions(std::move(sessions));
  at_ = checkpoint.place;
  finished_end_ = resumed_end_ = at_.end;
  is_term_unchecked_ = true;
  compactor_.on_resumed(at_);
  // A state that this log has taken over from another must name its new owner durably.
  if (checkpoint.owner != state_owner(runner_)) compactor_.request(Compaction::usual);
}

void Applier::check_resumed_within(Position end) {
  if (end < resumed_end_) fail_as_foreign("the log ends at " + to_field(end));
}

// A position and a term identify an entry, and with it all entries before.
void Applier::check_resumed_term() {
  is_term_unchecked_ = false;
  if (at_.end <= runner_.core().kept_from()) return;
  auto last = reader_.entries(Position(at_.end.value() - 1), at_.end, 1);
  if (!last) return runner_.fail(last.error());
  const std::uint64_t term = last->empty() ? 0 : last->front().value.term;
  if (term != 0 && term != at_.term) fail_as_foreign("the log has another entry there");
}

void Applier::fail_as_foreign(const std::string& why) {
  runner_.fail(Error{Errc::corrupt, "the state has applied entries up to position " +
                                        to_field(resumed_end_) + ", but " + why +
                                        "; open the log with its own state, or an empty one"});
}

void Applier::advance(Position end) {
  readable_end_ = std::max(readable_end_, end);
  run();
}

void Applier::restore(const SnapshotOffered& snapshot, bool others_serve) {
  restore_ = Restore{snapshot, others_serve};
  run();
}

void Applier::take_snapshot(Promise<Position> promise, const runtime::CallTerms& terms) {
  if (stopped_) return promise.complete(*stopped_);
  compactor_.request_snapshot(std::move(promise), terms);
  run();
}

void Applier::take_snapshot_for_member() {
  compactor_.request_snapshot_for_member();
  run();
}

void Applier::compact(Compaction how) {
  if (at_.end <= runner_.core().kept_from()) return;
  compactor_.request(how);
  run();
}

void Applier::export_state(StateExport wanted, Promise<Position> promise,
                           const runtime::CallTerms& terms) {
  if (stopped_) return promise.complete(*stopped_);
  compactor_.request_export(std::move(wanted), std::move(promise), terms);
  run();
}

void Applier::wait(Position end, Promise<Position> promise, const runtime::CallTerms& terms) {
  if (stopped_) return promise.complete(*stopped_);
  waiting_.add(end, std::move(promise), terms);
  complete_waiting();
}

void Applier::query(Bytes request, Promise<QueryAnswer> promise, const runtime::CallTerms& terms) {
  if (stopped_) return promise.complete(*stopped_);
  queried_end_ = std::max(queried_end_, finished_end_);
  // Queries whose barriers end together share a turn.
  if (queries_.empty()) runner_.host().post(lifeline_.guard([this] { run(); }));
  queries_.add(std::move(request), std::move(promise), terms);
}

void Applier::observe_proposals(std::function<bool()> are_awaited,
                                std::function<void(std::span<const ProposalOutcome>)> on_outcomes,
                                std::function<void()> on_restored) {
  are_outcomes_awaited_ = std::move(are_awaited);
  on_outcomes_ = std::move(on_outcomes);
  on_restored_ = std::move(on_restored);
}

void Applier::stop(const Error& why) {
  stopped_ = why;
  threads_.stop();
  compactor_.stop(why);
  waiting_.fail(why);
  queries_.fail(why);
}

bool Applier::has_backlog() const {
  const Core& core = runner_.core();
  return finished_end_ < core.chosen_end() && !stopped_ && !restoring_end() &&
         !core.is_state_lost() && core.damage().empty();
}

void Applier::run() {
  if (!is_idle()) return;
  if (restore_) return begin_restore();
  if (!turns_.empty()) {
    Callback turn = std::move(turns_.front());
    turns_.pop_front();
    turn();
    return run();
  }
  if (runner_.core().is_state_lost()) return;
  if (is_term_unchecked_ && readable_end_ >= at_.end) check_resumed_term();
  if (!std::exchange(had_query_turn_, false)) answer_queries();
  if (is_idle()) compactor_.begin_export(at_);
  if (is_idle()) compactor_.begin_due(at_);
  while (at_.end < readable_end_ && is_idle() && apply_next()) {
  }
  answer_queries();
}

void Applier::answer_queries() {
  if (!is_idle() || queries_.empty() || finished_end_ < queried_end_) return;
  had_query_turn_ = true;
  queries_.take_turn();
}

void Applier::warn_of_large_checkpoints() {
  const std::size_t bytes = threads_.calls().inline_session_bytes();
  if (bytes < checkpoint_warning_bytes_) return;
  checkpoint_warning_bytes_ = 2 * bytes;
  runner_.log().warning(
      "each commit stores all sessions, keys and results; give the state a SessionStore", "bytes",
      bytes);
}

bool Applier::apply_next() {
  auto found = reader_.groups(at_.end, readable_end_, apply_bytes_max);
  if (!found) runner_.fail(found.error());
  if (!found || found->empty()) return false;
  for (const EntryGroup& group : *found) {
    for (Position at = group.first; at < group.end(); at = at.next()) pass(at, group.view(at));
  }
  std::erase_if(*found, [](const EntryGroup& group) {
    return std::ranges::none_of(group.values.views(), is_for_state);
  });
  if (found->empty()) {
    finished_end_ = at_.end;
    complete_waiting();
    if (is_idle()) compactor_.begin_export(at_);
    return true;
  }
  // Copying the members takes time, and only a checkpoint needs them.
  StatePlace place = transient() != nullptr ? at_ : StatePlace{};
  // A proposer that arrives later sends its open commands, so later entries have their outcomes.
  const bool reports = are_outcomes_awaited_ && are_outcomes_awaited_();
  threads_.call([batch = *std::move(found), place = std::move(place),
                 reports](StateCalls& state) { return state.apply(batch, place, reports); },
                [this](const Result<std::vector<ProposalOutcome>>& outcomes) {
                  if (!outcomes) return runner_.fail(outcomes.error());
                  finished_end_ = at_.end;
                  warn_of_large_checkpoints();
                  if (on_outcomes_ && !outcomes->empty()) on_outcomes_(*outcomes);
                });
  return true;
}

void Applier::pass(Position at, const ValueView& value) {
  at_.end = at.next();
  if (value.term != 0) at_.term = value.term;
  if (value.kind == Kind::config) {
    auto members = decode_configuration(value.data, at);
    if (members) at_.configuration = *std::move(members);
  }
  compactor_.pass(at, value);
}

void Applier::complete_waiting() {
  if (restoring_end()) return;
  // A `StateMachine` shares its thread with the continuations, so they could not run anyway.
  if (threads_.is_busy() && runner_.options().state == nullptr) return;
  waiting_.settle([this](Position end) -> std::optional<Result<Position>> {
    return end <= finished_end_ ? std::optional<Result<Position>>(end) : std::nullopt;
  });
}

void Applier::begin_restore() {
  const Restore restore = *std::exchange(restore_, std::nullopt);
  const SnapshotOffered& snapshot = restore.snapshot;
  runner_.log().info("restores the state", "end", snapshot.end, "bytes", snapshot.size);
  restores_ += 1;
  restoring_end_ = snapshot.end;
  StateMachine* machine = runner_.options().state_machine;
  if (auto* in_background = dynamic_cast<runtime::BackgroundRestore*>(machine)) {
    return read_in_background(restore, in_background->begin_restore());
  }
  auto work = [snapshot](StateCalls& state) { return state.restore(snapshot); };
  auto done = [this, snapshot](const Result<void>& restored) {
    restored ? end_restore(snapshot) : on_restore_failed(snapshot, restored.error());
  };
  machine != nullptr ? threads_.call(work, done) : threads_.call_in_background(work, done);
}

void Applier::read_in_background(const Restore& restore, runtime::BackgroundRestore::Job job) {
  const bool steps_aside = restore.others_serve && restore.snapshot.size >= aside_bytes_min;
  threads_.run_in_background(
      [&host = runner_.host(), id = restore.snapshot.id, steps_aside,
       job = std::move(job)](StateCalls& state) {
        Result<Callback> read = Error{};
        const auto work = [&] { read = state.read_snapshot(id, job); };
        steps_aside ? host.do_aside(work) : work();
        return read;
      },
      [this, snapshot = restore.snapshot](Result<Callback> put_in_place) {
        if (!put_in_place) return on_restore_failed(snapshot, put_in_place.error());
        (*put_in_place)();
        threads_.background()->post([former = *std::move(put_in_place)] {});
        end_restore(snapshot);
      });
}

void Applier::when_idle(Callback turn) {
  turns_.push_back(std::move(turn));
  run();
}

void Applier::end_replacing(const SnapshotOffered& reached) {
  restores_ += 1;
  end_restore(reached);
}

void Applier::give_up_replacing(bool is_state_lost) {
  restoring_end_ = Position{};
  if (!is_state_lost) return;
  at_.end = finished_end_ = Position(1);
  if (transient() != nullptr) transient()->on_synced(Position{});
  runner_.core().on_state_lost(runner_.host().now());
}

// If the file is at fault and not the state, another member's snapshot replaces it.
void Applier::on_restore_failed(const SnapshotOffered& snapshot, const Error& why) {
  if (!runner_.core().configuration().has_data_beside(runner_.identity().member))
    return runner_.fail(why);
  threads_.run_in_background(
      [id = snapshot.id](StateCalls& state) { return state.is_snapshot_sound(id); },
      [this, id = snapshot.id, why](bool is_sound) {
        if (is_sound) return runner_.fail(why);
        runner_.log().warning("a snapshot is damaged; asks for another", "why", why.message());
        runner_.step([&](Core& core, Effects&) {
          core.forget_snapshot(id);
          give_up_replacing(!restore_);  // The state may be half restored.
        });
      });
}

void Applier::end_restore(const SnapshotOffered& snapshot) {
  at_ = StatePlace{snapshot.end, snapshot.term, snapshot.configuration};
  finished_end_ = at_.end;
  readable_end_ = std::max(readable_end_, at_.end);
  restoring_end_ = Position{};
  is_term_unchecked_ = false;
  compactor_.on_restored(snapshot);
  if (on_restored_) on_restored_();
}

}  // namespace cluster::replog
