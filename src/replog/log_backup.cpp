// Implements `Log::backup` and `backup_local`. A state writes itself into the file. A log without
// one is saved as its entries, which are fetched on the node thread and written in the background.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "replog/log_impl.hpp"
#include "replog/recovery/backup_file.hpp"
#include "replog/recovery/new_cluster.hpp"

namespace cluster::replog {
namespace {

constexpr std::size_t backup_piece_bytes = 1u << 20;
// Stands for no limit in calls, where 0 means the default.
constexpr Duration backup_time_max = std::chrono::hours(24 * 365);

enum class BackupReach : std::uint8_t { quorum, local };

// Returns why a backup of this replica would lack data, unless other members help it.
std::optional<Error> backup_refusal(const Driver& driver, BackupReach reach) {
  const Core& core = driver.core();
  if (driver.has_failed()) return driver.status().failure;
  if (core.acceptor().is_witness())
    return Error{Errc::unsupported, "a witness has no data; back up another member"};
  if (core.is_removed() || core.is_too_late()) return core.removal();
  if (driver.applier() == nullptr && core.record().has_state() && core.kept_from() > Position(1)) {
    return Error{Errc::unsupported, "the data before position " + to_field(core.kept_from()) +
                                        " is in the log's state; open the log with it"};
  }
  if (reach == BackupReach::quorum) return std::nullopt;
  if (core.is_forming()) return Error{Errc::not_found, core.why_forming()};
  if (core.is_state_lost() || core.chosen_end() <= core.configuration().since()) {
    return Error{Errc::not_found,
                 "this replica has yet to fetch the log's data; back up another member"};
  }
  const Applier* applier = driver.applier();
  const Position needed = applier != nullptr
                              ? std::max(applier->applied_end(), applier->restoring_end())
                              : core.kept_from();
  if (!core.damage().has_from(needed)) return std::nullopt;
  return Error{Errc::corrupt, "entries of this replica are damaged; back up another member"};
}

// A backup without its contents.
struct BackupPlan {
  BackupHead head;
  // Accepted entries that are not known to be chosen. They may have been acknowledged: a replica
  // learns that later, and forgets the latest of it in a restart.
  std::vector<LogEntry> open;

  // Keeps the open entries that continue the chosen ones.
  Result<void> end_after(Position chosen_end, std::uint64_t term) {
    const Position missed = first_missed(open, chosen_end, term);
    std::erase_if(open, [&](const LogEntry& entry) { return entry.position >= missed; });
    const Ballot ballot = ballot_beyond(ballot_of(head.term).round, head.member);
    auto settled = settle_open({{head.member, std::move(open)}}, chosen_end, term, ballot);
    if (!settled) return std::move(settled).error();
    open = std::move(settled->entries);
    head.decided_end = chosen_end;
    head.end = settled->end;
    return {};
  }
};

// Only its next step keeps it alive. If closing the log drops that step, the file is removed and
// the call ends with `closed`.
class RunningBackup : public std::enable_shared_from_this<RunningBackup> {
 public:
  using Step = std::function<void(Driver&)>;
  using OnDriver = std::function<void(Step)>;  // Any thread may call.

  RunningBackup(runtime::Host& host, OnDriver on_driver, Promise<Position> promise,
                const CallOptions& options, BackupReach reach)
      : host_(host),
        reach_(reach),
        on_driver_(std::move(on_driver)),
        options_(options),
        terms_(runtime::terms_of(options, host.now(), backup_time_max)),
        queue_(host.make_queue(runtime::WorkKind::background)),
        promise_(std::move(promise)) {}

  void start(std::string path, std::optional<std::uint64_t> free_bytes_min) {
    write(&RunningBackup::catch_up,
          [this, free_bytes_min, path = std::move(path)]() -> Result<void> {
            auto file = StreamFile::create(path);
            if (!file) return std::move(file).error();
            file_ = std::make_shared<BackupFile>(*std::move(file), free_bytes_min);
            return {};
          });
  }

 private:
  using Next = void (RunningBackup::*)(Driver&);

  void catch_up(Driver& driver) {
    if (auto refused = backup_refusal(driver, reach_)) return end(*std::move(refused));
    if (reach_ == BackupReach::local) return put_head(driver);
    if (driver.applier() == nullptr) {
      return driver.catch_up(then<LogRange>([this](LogRange) { go_on(&RunningBackup::put_head); }),
                             options_);
    }
    driver.read_barrier(then<Position>([this](Position) { go_on(&RunningBackup::put_head); }),
                        options_);
  }

  void put_head(Driver& driver) {
    if (auto refused = backup_refusal(driver, reach_)) return end(*std::move(refused));
    const Core& core = driver.core();
    plan_->head = {.cluster = driver.identity().cluster,
                   .member = driver.identity().member,
                   .first = core.kept_from(),
                   .term = std::max({core.leadership().term, core.settled_term(),
                                     term_of(core.acceptor().promised())}),
                   .taken_at = host_.wall_now(),
                   .content = driver.identity().content,
                   .members = core.configuration().ids()};
    if (reach_ == BackupReach::local) {
      for (Position at = core.chosen_end(); at < core.acceptor().end(); at = at.next()) {
        if (auto entry = core.acceptor().window().find(at))
          plan_->open.push_back(*std::move(entry));
      }
    }
    if (driver.applier() != nullptr) return put_state(driver);
    auto planned = plan_->end_after(core.chosen_end(), core.settled_term());
    if (!planned) return end(std::move(planned).error());
    next_ = plan_->head.first;
    write(&RunningBackup::put_piece, [this] { return file_->parts().begin(plan_->head); });
  }

  void put_state(Driver& driver) {
    // The call may end while the job still runs.
    auto use = [plan = plan_, wanted = std::weak_ptr(file_)](
                   const StatePlace& place, const SnapshotJob& job) -> Result<void> {
      const auto file = wanted.lock();
      if (!file) return runtime::cancelled_error(Outcome::not_applied);
      if (auto planned = plan->end_after(place.end, place.term); !planned) return planned;
      plan->head.first = place.end;
      if (place.end == Position(1)) return file->parts().begin(plan->head);
      plan->head.term = place.term;
      return file->begin_with_state(plan->head, job);
    };
    driver.export_state({driver.core().chosen_end(), std::move(use)},
                        then<Position>([this](Position reached) {
                          next_ = reached;
                          go_on(&RunningBackup::put_piece);
                        }),
                        terms_);
  }

  void put_piece(Driver& driver) {
    if (next_ < plan_->head.decided_end) return put_entries(driver);
    queue_->post([this, self = shared_from_this()] {
      auto finished = file_->parts().put_log_entries(std::move(plan_->open));
      if (finished) finished = file_->finish();
      finished ? promise_.complete(plan_->head.end) : end(std::move(finished).error());
    });
  }

  void put_entries(Driver& driver) {
    auto read = driver.read_chosen(next_, plan_->head.decided_end, backup_piece_bytes);
    if (!read) return end(std::move(read).error());
    if (read->empty()) {  // This call waits for a repair, or says why the entry is missing.
      return driver.read_after_repair(next_, next_.next(), 1,
                                      then<std::vector<Entry>>([this](const std::vector<Entry>&) {
                                        go_on(&RunningBackup::put_piece);
                                      }),
                                      options_);
    }
    next_ = read->back().position.next();
    write(&RunningBackup::put_piece,
          [this, entries = *std::move(read)] { return file_->parts().put_log_entries(entries); });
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
    if (file_) file_->abandon();
    file_.reset();
    why.outcome = Outcome::not_applied;
    promise_.complete(std::move(why));
  }

  runtime::Host& host_;
  const BackupReach reach_;
  const OnDriver on_driver_;
  const CallOptions options_;
  const runtime::CallTerms terms_;
  const std::shared_ptr<runtime::WorkQueue> queue_;
  Promise<Position> promise_;  // Outlives the file.
  std::shared_ptr<BackupFile> file_;
  const std::shared_ptr<BackupPlan> plan_ = std::make_shared<BackupPlan>();
  Position next_;
};

Op<Position> start_backup(const Log& of, std::string path, const CallOptions& options,
                          BackupReach reach) {
  const auto& impl = LogAccess::shared_impl(of);
  if (impl->host.is_forked()) return Op<Position>::ready(runtime::forked_error());
  if (path.empty()) {
    return Op<Position>::ready(Error{Errc::invalid_argument, "name the file for the backup"});
  }
  Promise<Position> promise(impl->host.delivery());
  Op<Position> op = promise.op();
  // Only the node thread may hold the log, or a worker could be the one that destroys its host.
  const std::weak_ptr home(impl->is_view ? impl->seen() : impl);
  auto on_driver = [&host = impl->host, home](RunningBackup::Step next) {
    host.post([home, step = std::move(next)] {
      if (auto log = home.lock(); log && log->driver) step(*log->driver);
    });
  };
  std::make_shared<RunningBackup>(impl->host, on_driver, std::move(promise), options, reach)
      ->start(std::move(path), impl->options.free_bytes_min);
  return op;
}

}  // namespace
}  // namespace cluster::replog

namespace cluster {

Op<Position> Log::backup(std::string path, const CallOptions& options) {
  return replog::start_backup(*this, std::move(path), options, replog::BackupReach::quorum);
}

Op<Position> Log::backup_local(std::string path, const CallOptions& options) {
  return replog::start_backup(*this, std::move(path), options, replog::BackupReach::local);
}

}  // namespace cluster
