// Implements `Log::backup`. A log with a state is saved as a new snapshot, any other as its
// entries. Pieces are fetched on the node thread and written in the background, one at a time.
#include <memory>
#include <utility>

#include "replog/log_impl.hpp"
#include "replog/recovery/backup.hpp"
#include "replog/recovery/stream_file.hpp"

namespace cluster::replog {
namespace {

constexpr std::size_t backup_piece_bytes = 1u << 20;
// Stands for no limit in calls, where 0 means the default.
constexpr Duration backup_time_max = std::chrono::hours(24 * 365);

// Only its next step keeps it alive. If closing the log drops that step, the file is removed and
// the call ends with `closed`.
class RunningBackup : public std::enable_shared_from_this<RunningBackup> {
 public:
  using Step = std::function<void(Driver&)>;
  using OnDriver = std::function<void(Step)>;  // Any thread may call.

  RunningBackup(runtime::Host& host, OnDriver on_driver, Promise<Position> promise,
                const CallOptions& options)
      : host_(host),
        on_driver_(std::move(on_driver)),
        options_(options),
        terms_(runtime::terms_of(options, host.now(), backup_time_max)),
        queue_(host.make_queue(runtime::WorkKind::background)),
        promise_(std::move(promise)) {}

  void start(std::string path) {
    write(&RunningBackup::catch_up, [this, path = std::move(path)]() -> Result<void> {
      auto file = StreamFile::create(path);
      if (!file) return std::move(file).error();
      file_ = *std::move(file);
      out_.emplace(*file_);
      return {};
    });
  }

 private:
  using Next = void (RunningBackup::*)(Driver&);

  void catch_up(Driver& driver) {
    if (driver.applier() == nullptr) {
      return driver.catch_up(then<LogRange>([this](LogRange) { go_on(&RunningBackup::put_head); }),
                             options_);
    }
    driver.read_barrier(then<Position>([this](Position) { go_on(&RunningBackup::take_snapshot); }),
                        options_);
  }

  void take_snapshot(Driver& driver) {
    const Duration left = std::max<Duration>(terms_.deadline - host_.now(), Duration(1));
    driver.take_snapshot(then<Position>([this](Position) { go_on(&RunningBackup::put_head); }),
                         {.timeout = left, .cancel = terms_.cancel});
  }

  void put_head(Driver& driver) {
    const Core& core = driver.core();
    head_ = {.cluster = driver.identity().cluster,
             .member = driver.identity().member,
             .first = core.kept_from(),
             .end = core.chosen_end(),
             .term = std::max(core.leadership().term, term_of(core.acceptor().promised())),
             .taken_at = host_.wall_now(),
             .content = driver.identity().content};
    if (driver.applier() != nullptr) {
      const auto& snapshot = core.snapshot();
      if (!snapshot) return end(Error{Errc::not_found, "the snapshot is gone; repeat the backup"});
      head_.first = head_.end = snapshot->end;
      head_.term = snapshot->term;
      head_.snapshot = {snapshot->size, snapshot->checksum};
      snapshot_id_ = snapshot->id;
    }
    head_.decided_end = head_.end;
    next_ = head_.first;
    write(&RunningBackup::put_piece, [this] { return out_->begin(head_); });
  }

  void put_piece(Driver& driver) {
    if (head_.snapshot && offset_ < head_.snapshot->size) return put_snapshot(driver);
    if (next_ < head_.end) return put_entries(driver);
    queue_->post([this, self = shared_from_this()] {
      auto finished = out_->finish();
      if (finished) finished = file_->finish();
      finished ? promise_.complete(head_.end) : end(std::move(finished).error());
    });
  }

  void put_snapshot(Driver& driver) {
    auto on_read = [this, self = shared_from_this()](Result<Bytes> piece) {
      if (!piece) return end(std::move(piece).error());
      if (piece->empty()) return end(Error{Errc::corrupt, "the snapshot ends before its size"});
      offset_ += piece->size();
      write(&RunningBackup::put_piece,
            [this, bytes = *std::move(piece)] { return out_->put_snapshot(bytes.view()); });
    };
    driver.read_snapshot(snapshot_id_, offset_, backup_piece_bytes, std::move(on_read));
  }

  void put_entries(Driver& driver) {
    auto on_read = then<std::vector<Entry>>([this](std::vector<Entry> read) {
      next_ = read.empty() ? head_.end : read.back().position.next();
      write(&RunningBackup::put_piece,
            [this, entries = std::move(read)] { return out_->put_entries(entries); });
    });
    driver.read_after_repair(next_, head_.end, backup_piece_bytes, std::move(on_read), options_);
  }

  template <class T, class F>
  Promise<T> then(F use) {
    Promise<T> promise;
    promise.op().then([self = shared_from_this(), use](Result<T> result) {
      result ? use(*std::move(result)) : self->end(std::move(result).error());
    });
    return promise;
  }

  template <class F>
  void write(Next next, F work) {
    queue_->post([self = shared_from_this(), next, work = std::move(work)] {
      auto written = work();
      written ? self->go_on(next) : self->end(std::move(written).error());
    });
  }

  void go_on(Next next) {
    if (terms_.cancel.stop_requested()) return end(runtime::cancelled_error(Outcome::not_applied));
    if (host_.now() >= terms_.deadline) {
      return end(Error{Errc::timed_out, "the backup was not complete in time"});
    }
    on_driver_([self = shared_from_this(), next](Driver& driver) { ((*self).*next)(driver); });
  }

  void end(Error why) {
    out_.reset();
    file_.reset();
    why.outcome = Outcome::not_applied;
    promise_.complete(std::move(why));
  }

  runtime::Host& host_;
  const OnDriver on_driver_;
  const CallOptions options_;
  const runtime::CallTerms terms_;
  const std::shared_ptr<runtime::WorkQueue> queue_;
  Promise<Position> promise_;  // Outlives the file.
  std::unique_ptr<StreamFile> file_;
  std::optional<BackupWriter> out_;
  BackupHead head_;
  std::uint64_t snapshot_id_ = 0;
  std::uint64_t offset_ = 0;
  Position next_;
};

}  // namespace
}  // namespace cluster::replog

namespace cluster {

Op<Position> Log::backup(std::string path, const CallOptions& options) {
  if (impl_->host.is_forked()) return Op<Position>::ready(runtime::forked_error());
  if (path.empty()) {
    return Op<Position>::ready(Error{Errc::invalid_argument, "name the file for the backup"});
  }
  Promise<Position> promise(impl_->host.delivery());
  Op<Position> op = promise.op();
  // Only the node thread may hold the log, or a worker could be the one that destroys its host.
  const std::weak_ptr<Impl> home = impl_->is_view ? impl_->seen() : impl_;
  auto on_driver = [&host = impl_->host, home](replog::RunningBackup::Step next) {
    host.post([home, step = std::move(next)] {
      if (auto log = home.lock(); log && log->driver) step(*log->driver);
    });
  };
  std::make_shared<replog::RunningBackup>(impl_->host, on_driver, std::move(promise), options)
      ->start(std::move(path));
  return op;
}

}  // namespace cluster
