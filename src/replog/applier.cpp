#include "replog/applier.hpp"

#include <algorithm>
#include <utility>

#include "replog/protocol/only_data.hpp"

namespace cluster::replog {
namespace {

constexpr std::size_t apply_bytes_max = 1u << 20;
constexpr std::size_t mark_bytes = 256u << 10;
// Bytes written at once before others have their turn.
constexpr std::size_t write_bytes_max = 256u << 10;
constexpr std::uint64_t space_min = 16u << 20;  // A journal frees this much at once.
// An entry may take a whole block, so small entries need marks to bound the space that is kept.
constexpr std::uint64_t mark_entries = 256;

// Limits `bytes` to a fraction of the reserve, so that the journal can cycle within it.
std::uint64_t within_reserve(std::uint64_t bytes, const LogOptions& options, unsigned divisor) {
  return options.reserved_bytes == 0 ? bytes : std::min(bytes, options.reserved_bytes / divisor);
}
// Reading a smaller snapshot takes no noticeable time, so it need not yield.
constexpr std::size_t aside_bytes_min = 1u << 20;

Error was_closed() { return {Errc::closed, "the log was closed"}; }

Error given_up(Errc why, Outcome outcome) {
  if (why == Errc::cancelled) return runtime::cancelled_error(outcome);
  return {Errc::timed_out, "the state machine did not get there in time", outcome};
}

// Stops early when the snapshot is not wanted any more, and lets short work on other snapshots run
// between its writes.
class PoliteWriter final : public SnapshotWriter {
 public:
  PoliteWriter(SnapshotWriter& writer, SnapshotShelf& shelf, const std::atomic<bool>& is_cancelled)
      : writer_(writer), shelf_(shelf), is_cancelled_(is_cancelled) {}
  Result<void> write(ByteView bytes) override {
    do {
      if (is_cancelled_) return was_closed();
      shelf_.do_short_work();
      ByteView part = bytes.substr(0, write_bytes_max);
      if (auto written = writer_.write(part); !written) return written;
      bytes.remove_prefix(part.size());
    } while (!bytes.empty());
    return {};
  }

 private:
  SnapshotWriter& writer_;
  SnapshotShelf& shelf_;
  const std::atomic<bool>& is_cancelled_;
};

// Does the same for a snapshot that is read.
class PoliteReader final : public SnapshotReader {
 public:
  PoliteReader(SnapshotReader& reader, SnapshotShelf& shelf, const std::atomic<bool>& is_cancelled)
      : reader_(reader), shelf_(shelf), is_cancelled_(is_cancelled) {}
  Result<Bytes> read(std::size_t bytes_max) override {
    if (is_cancelled_) return was_closed();
    shelf_.do_short_work();
    return reader_.read(bytes_max);
  }

 private:
  SnapshotReader& reader_;
  SnapshotShelf& shelf_;
  const std::atomic<bool>& is_cancelled_;
};

Result<Callback> read_from(SnapshotShelf& shelf, std::uint64_t id,
                           const runtime::BackgroundRestore::Job& job,
                           const std::atomic<bool>& is_cancelled) {
  auto file = shelf.files().open(id);
  if (!file) return std::move(file).error();
  PoliteReader reader(**file, shelf, is_cancelled);
  return job(reader);
}

Result<SnapshotOffered> write_to(SnapshotShelf& shelf, Time now, const SnapshotOffered& about,
                                 SnapshotJob job, const std::atomic<bool>& is_cancelled) {
  auto sink = shelf.files().create(about);
  if (!sink) return std::move(sink).error();
  PoliteWriter writer(**sink, shelf, is_cancelled);
  auto written = job(writer);
  job = nullptr;  // Releases what the job holds before the file is finished.
  if (!written) return std::move(written).error();
  auto done = (*sink)->finish();
  if (done) shelf.clear_up(now);
  return done;
}

}  // namespace

Applier::Applier(CoreRunner& runner, LogReader& reader, const Store& store, StateMachine& machine,
                 std::shared_ptr<SnapshotShelf> shelf)
    : runner_(runner),
      reader_(reader),
      store_(store),
      host_(runner.host()),
      machine_(machine),
      policy_(runner.options().snapshots),
      shelf_(std::move(shelf)),
      snapshot_calls_(runner.calls(),
                      [this](std::uint64_t attempt, Errc why) {
                        return given_up(
                            why, attempt <= attempts_ ? Outcome::maybe : Outcome::not_applied);
                      }),
      waiting_(runner.calls(),
               [](Position, Errc why) { return given_up(why, Outcome::not_applied); }) {}

Applier::~Applier() {
  *is_cancelled_ = true;
  gate_->close();
}

template <class F, class G>
void Applier::deliver(F f, G done) {
  is_busy_ = true;
  using Answer = decltype(f());
  auto go_on = lifeline_.guard([this, done = std::move(done)](Answer answer) mutable {
    is_busy_ = false;
    if (stopped_) return;
    done(std::move(answer));
    complete_waiting();  // Callers may have come while the state machine was busy.
    run();
  });
  host_.delivery()->execute([&host = host_, gate = gate_, f = std::move(f),
                             go_on = std::move(go_on)]() mutable {
    gate->enter([&] {
      host.post([answer = f(), go_on = std::move(go_on)]() mutable { go_on(std::move(answer)); });
    });
  });
}

void Applier::advance(Position end) {
  readable_end_ = std::max(readable_end_, end);
  run();
}

void Applier::restore(const SnapshotOffered& snapshot, bool others_serve) {
  restore_ = Restore{snapshot, others_serve};
  run();
}

void Applier::run() {
  if (is_busy_ || stopped_) return;
  if (restore_) return begin_restore();
  if (!is_writing_ && (wants_snapshot() || !snapshot_calls_.empty())) return begin_snapshot();
  while (at_.end < readable_end_ && !is_busy_ && !stopped_ && apply_next()) {
  }
}

bool Applier::apply_next() {
  auto fail = [this](const Error& why) {
    runner_.fail(why);
    return false;
  };
  auto found = reader_.entries(at_.end, readable_end_, apply_bytes_max);
  if (!found) return fail(found.error());
  if (found->empty()) return false;
  for (const LogEntry& entry : *found) pass(entry);
  auto shown = only_data(*std::move(found));
  if (!shown) return fail(shown.error());
  if (shown->empty()) {
    complete_waiting();
    return true;
  }
  deliver(
      [&machine = machine_, batch = *std::move(shown)] {
        machine.apply(batch);
        return true;
      },
      [this](bool) { complete_waiting(); });
  return true;
}

void Applier::pass(const LogEntry& entry) {
  at_.end = entry.position.next();
  if (entry.value.term != 0) at_.term = entry.value.term;
  bytes_ += entry.value.cost();
  if (entry.value.kind == Kind::config) {
    auto members = decode_configuration(entry.value.data.view(), entry.position);
    if (members) at_.configuration = *std::move(members);
  }
  bool is_far = marks_.empty() || bytes_ - marks_.back().bytes >=
                                      std::min<std::size_t>(mark_bytes, policy_.keep_bytes / 8);
  if (!is_far && runner_.options().reserved_bytes != 0) {
    is_far = at_.end.value() - marks_.back().end.value() >= mark_entries;
  }
  if (is_far) marks_.push_back(Mark{at_.end, at_.term, bytes_});
}

void Applier::complete_waiting() {
  // `at_` already counts the entries that the state machine is still applying.
  if (is_busy_ || restore_) return;
  waiting_.settle([this](Position end) -> std::optional<Result<Position>> {
    return end <= at_.end ? std::optional<Result<Position>>(end) : std::nullopt;
  });
}

void Applier::wait(Position end, Promise<Position> promise, const runtime::CallTerms& terms) {
  if (stopped_) return promise.complete(*stopped_);
  waiting_.add(end, std::move(promise), terms);
  complete_waiting();
}

void Applier::begin_restore() {
  const Restore restore = *std::exchange(restore_, std::nullopt);
  const SnapshotOffered& snapshot = restore.snapshot;
  runner_.log().info("restores the state", "end", snapshot.end, "bytes", snapshot.size);
  restores_ += 1;
  auto* in_background = dynamic_cast<runtime::BackgroundRestore*>(&machine_);
  if (in_background != nullptr) return read_in_background(restore, in_background->begin_restore());
  deliver(
      [&machine = machine_, shelf = shelf_, id = snapshot.id]() -> Result<void> {
        auto reader = shelf->files().open(id);
        if (!reader) return std::move(reader).error();
        return machine.restore(**reader);
      },
      [this, snapshot](const Result<void>& restored) {
        restored ? end_restore(snapshot) : runner_.fail(restored.error());
      });
}

void Applier::read_in_background(const Restore& restore, runtime::BackgroundRestore::Job job) {
  is_busy_ = true;
  auto go_on = lifeline_.guard([this, snapshot = restore.snapshot](Result<Callback> put_in_place) {
    is_busy_ = false;
    if (stopped_) return;
    if (!put_in_place) return runner_.fail(put_in_place.error());
    (*put_in_place)();
    host_.post_background([former = *std::move(put_in_place)] {});
    end_restore(snapshot);
    run();
  });
  const bool steps_aside = restore.others_serve && restore.snapshot.size >= aside_bytes_min;
  host_.post_background([&host = host_, shelf = shelf_, id = restore.snapshot.id, steps_aside,
                         job = std::move(job), is_cancelled = is_cancelled_,
                         go_on = std::move(go_on)]() mutable {
    Result<Callback> read = was_closed();
    const auto work = [&] { read = read_from(*shelf, id, job, *is_cancelled); };
    steps_aside ? host.do_aside(work) : work();
    host.post(
        [read = std::move(read), go_on = std::move(go_on)]() mutable { go_on(std::move(read)); });
  });
}

void Applier::end_restore(const SnapshotOffered& snapshot) {
  at_ = Place{snapshot.end, snapshot.term, snapshot.configuration};
  snapshot_end_ = snapshot.end;
  snapshot_bytes_ = bytes_;
  readable_end_ = std::max(readable_end_, at_.end);
  marks_.clear();
  offered_ = {snapshot};
  complete_waiting();
}

bool Applier::wants_snapshot() const {
  if (at_.end <= snapshot_end_) return false;
  bool is_for_bytes = policy_.after_bytes != 0 && bytes_ - snapshot_bytes_ >= policy_.after_bytes;
  bool is_for_entries = policy_.after_entries != 0 &&
                        at_.end.value() - snapshot_end_.value() >= policy_.after_entries;
  if (is_for_bytes || is_for_entries) return true;
  const std::uint64_t space = policy_.after_bytes != 0 ? store_.space(snapshot_end_, at_.end) : 0;
  return space != 0 && space >= space_between_snapshots();
}

// Returns the disk space after which another snapshot is due. A snapshot larger than `after_bytes`
// is not written again for less than its own size, unless the disk's limit demands it.
std::uint64_t Applier::space_between_snapshots() const {
  const std::uint64_t last = offered_.empty() ? 0 : offered_.back().size;
  const std::uint64_t usual = within_reserve(policy_.after_bytes, runner_.options(), 4);
  return std::min(std::max<std::uint64_t>({usual, last, space_min}),
                  runner_.options().store_bytes_max / 4);
}

void Applier::take_snapshot(Promise<Position> promise, const runtime::CallTerms& terms) {
  if (stopped_) return promise.complete(*stopped_);
  snapshot_calls_.add(attempts_ + 1, std::move(promise), terms);
  run();
}

void Applier::begin_snapshot() {
  is_writing_ = true;
  attempts_ += 1;
  // The next snapshot is due after the usual amount, whether this one fails or not.
  snapshot_end_ = at_.end;
  snapshot_bytes_ = bytes_;
  deliver([&machine = machine_] { return machine.begin_snapshot(); },
          [this](Result<SnapshotJob> job) {
            if (job) return write_snapshot(*std::move(job));
            end_snapshot(at_, bytes_, std::move(job).error());
          });
}

void Applier::write_snapshot(SnapshotJob job) {
  SnapshotOffered about{.end = at_.end,
                        .term = at_.term,
                        .configuration = at_.configuration,
                        .id = host_.random_seed() | 1};
  auto done = lifeline_.guard([this, at = at_, bytes = bytes_](Result<SnapshotOffered> made) {
    if (!stopped_) end_snapshot(at, bytes, made);
  });
  host_.post_background([&host = host_, shelf = shelf_, about = std::move(about),
                         job = std::move(job), is_cancelled = is_cancelled_,
                         done = std::move(done)]() mutable {
    auto made = write_to(*shelf, host.now(), about, std::move(job), *is_cancelled);
    host.post(
        [made = std::move(made), done = std::move(done)]() mutable { done(std::move(made)); });
  });
}

void Applier::end_snapshot(const Place& at, std::uint64_t bytes,
                           const Result<SnapshotOffered>& made) {
  is_writing_ = false;
  auto complete_calls = [&](const Result<Position>& result) {
    snapshot_calls_.settle([&](std::uint64_t attempt) -> std::optional<Result<Position>> {
      return attempt <= attempts_ ? std::optional(result) : std::nullopt;
    });
  };
  if (!made) {
    runner_.log().warning("no snapshot was made", "why", made.error().message());
    complete_calls(made.error());
    return run();
  }
  snapshots_ += 1;
  runner_.log().info("made a snapshot", "end", at.end, "bytes", made->size);
  // Cut the log at the newest mark that leaves as much as must be kept.
  Position keep_from;
  std::uint64_t term = 0;
  const std::optional<SnapshotOffered> fetched = note_offered(*made);
  const std::uint64_t space = space_between_snapshots();
  const std::uint64_t kept_space = std::min(
      std::max<std::uint64_t>(space / 2, within_reserve(policy_.keep_bytes, runner_.options(), 8)),
      runner_.options().store_bytes_max / 8);
  auto is_needed = [&](const Mark& mark) {
    return fetched && mark.end > fetched->end &&
           bytes - mark.bytes < fetched->size + policy_.after_bytes &&
           store_.space(mark.end, at.end) <=
               std::max(space, within_reserve(2 * space, runner_.options(), 4));
  };
  auto is_kept = [&](const Mark& mark) {
    return mark.bytes + policy_.keep_bytes > bytes && store_.space(mark.end, at.end) <= kept_space;
  };
  while (!marks_.empty() && !is_kept(marks_.front()) && !is_needed(marks_.front())) {
    if (marks_.front().end <= at.end) {
      keep_from = marks_.front().end;
      term = marks_.front().term;
    }
    marks_.pop_front();
  }
  runner_.step([&](Core& core, Effects& effects) {
    core.on_snapshot(*made, effects);
    core.on_base(keep_from, term, effects);
  });
  complete_calls(at.end);
  run();
}

// Offers this snapshot to other members from now on. Returns the oldest earlier snapshot that a
// member is still fetching. That member asks for the entries after it next: without them its
// snapshot is useless, and so is the next one if entries are dropped as fast again. They are kept
// until sending another snapshot costs less.
std::optional<SnapshotOffered> Applier::note_offered(const SnapshotOffered& made) {
  std::erase_if(offered_, [&](const SnapshotOffered& one) {
    return !shelf_->is_fetched(one.id, host_.now());
  });
  std::optional<SnapshotOffered> oldest;
  if (!offered_.empty()) oldest = offered_.front();
  offered_.push_back(made);
  return oldest;
}

void Applier::stop(const Error& why) {
  stopped_ = why;
  *is_cancelled_ = true;
  snapshot_calls_.fail(why);
  waiting_.fail(why);
}

}  // namespace cluster::replog
