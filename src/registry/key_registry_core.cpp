#include "registry/key_registry_core.hpp"

#include <algorithm>

#include "registry/digests/digest_watch.hpp"
#include "registry/service/key_listener.hpp"
#include "replog/recovery/revision_floor.hpp"

namespace cluster {

using registry::KeyAnswer;
using registry::KeyCommand;
using registry::KeyCommandBody;

namespace {

// Uses a log that holds only entries of keys.
class OnLog final : public registry::KeyLog {
 public:
  explicit OnLog(Log& log) : log_(log) {}
  Op<Position> append(Bytes entry, const CallOptions& options) override {
    return log_.append(std::move(entry), options);
  }
  Op<Position> read_barrier(const CallOptions& options) override {
    return log_.read_barrier(options);
  }

 private:
  Log& log_;
};

Error closed() { return {Errc::closed, "the registry was closed", Outcome::maybe}; }

}  // namespace

Registry::Core::Core(runtime::Host& its_host, RegistryOptions its_options,
                     std::shared_ptr<Executor> its_delivery)
    : host(its_host),
      log_delivery(its_delivery ? std::move(its_delivery) : its_host.delivery()),
      long_reads(std::make_shared<registry::LongReads>(log_delivery)),
      logger(its_host.logger().with_part("registry")),
      options(std::move(its_options)),
      process_(its_host.random_seed() | 1),
      random_(its_host.random_seed()),
      kept_(options.log.clock_drift_permille_max) {}

Registry::Core::~Core() = default;

void Registry::Core::start(Log its_log) {
  own_log.emplace(std::move(its_log));
  own_key_log = std::make_unique<OnLog>(*own_log);
  start_on(*own_key_log);
  own_log->watch_leadership([weak = weak_from_this()](const Leadership& leadership) {
    if (auto core = weak.lock()) core->on_leadership(leadership);
  });
  own_log->watch_health([weak = weak_from_this()](const Health& health) {
    if (auto core = weak.lock()) core->on_health(health);
  });
  runtime::run_on_node(host, [this] { open_listeners(); });
}

void Registry::Core::start_on(registry::KeyLog& its_log) {
  {
    std::unique_lock held(log_mutex_);
    log_ = &its_log;
  }
  runtime::run_on_node(host, [this] {
    alarm_ = host.make_alarm([weak = weak_from_this()] {
      if (auto core = weak.lock()) core->wake();
    });
  });
  {
    // Entries that were applied while the log opened could not set the alarm.
    std::lock_guard lock(mutex);
    armed_ = time_never;
    arm();
  }
}

void Registry::Core::stop() {
  {
    std::lock_guard lock(mutex);
    stopped = closed();
  }
  runtime::run_on_node(host, [this] {
    alarm_.reset();
    listener.reset();
    digests.reset();
  });
  {
    std::unique_lock held(log_mutex_);
    log_ = nullptr;
  }
  // A view of another owner's log is kept, because it can still report that the log is closed.
  if (own_key_log) own_log.reset();
  News news;
  {
    std::lock_guard lock(mutex);
    end_all(closed(), news);
  }
  news.tell();
  long_reads->end(closed());
  // Runs after everything that the log has already queued for `apply`, and keeps this object alive
  // until then.
  log_delivery->execute([self = shared_from_this()] {});
}

void Registry::Core::News::tell() {
  for (auto& [waiter, answer] : answers) waiter->answer(std::move(answer));
  for (auto& [waiter, answer] : decided) waiter->decide(std::move(answer));
  for (auto& [promise, batch] : batches) promise.complete(std::move(batch));
  for (auto& reader : read) reader->answer();
  for (auto& [reader, error] : unread) reader->fail(std::move(error));
  for (auto& [promise, loss] : losses) promise.complete(std::move(loss));
}

void Registry::Core::end_all(const Error& why, News& news) {
  stopped = why;
  gathered_.clear();
  for (auto& [number, pending] : std::exchange(pending_, {})) {
    if (pending.stamped) pending.stamped->settle();
    news.answers.emplace_back(std::move(pending.waiter), why);
  }
  for (auto* list : {&reads_, &barrier_reads_}) {
    for (OpenRead& open : *list) news.unread.emplace_back(std::move(open.reader), why);
    list->clear();
  }
  for (auto& [id, taker] : std::exchange(takers_, {})) {
    *taker.end = WatchEnd{.error = why, .resume_from = hub_.told(id).next()};
    news.batches.emplace_back(std::move(taker.promise), why);
  }
  kept_.end_all(why, news.losses);
}

// Applying.

void Registry::Core::apply_entry(const Entry& entry, Time now, News& news) {
  if (const auto floor = replog::decode_revision_floor(entry.data.view()))
    return state.raise_revision(entry.position, Revision(*floor));
  auto commands = registry::decode_key_entry(entry.data);
  if (!commands && commands.error().code == Errc::unsupported) {
    logger.error("stopped at an entry of a newer version", "position", entry.position, "why",
                 commands.error().context);
    return end_all(commands.error(), news);
  }
  if (!commands) {
    if (auto note = registry::decode_digest_note(entry.data.view())) {
      return on_digest_note(entry.position, *note);
    }
    // Every replica of every version skips the same entries.
    logger.error("skipped an entry", "position", entry.position, "why", commands.error().context);
    return;
  }
  const bool is_ours = commands->front().request.process == process_;
  if (is_ours) news.decided.reserve(news.decided.size() + commands->size());
  auto tell = [&](const KeyCommand& command, registry::KeysApplied applied) {
    hub_.on_applied(state, applied);
    timer_.on_applied(now, command, applied, state);
    lose_ended_leases(command.body, news);
    if (command.request.process != process_) return;
    if (auto waiter = settle(command.request.number)) {
      news.decided.emplace_back(std::move(waiter), std::move(applied.answer));
    }
  };
  state.apply(entry.position, *commands, tell);
}

void Registry::Core::apply(const std::vector<Entry>& entries) {
  News news;
  {
    std::lock_guard lock(mutex);
    const Time now = host.now();
    for (const Entry& entry : entries) {
      if (stopped) break;
      apply_entry(entry, now, news);
    }
    pump_watches(news);
    arm();
  }
  news.tell();
}

Result<SnapshotJob> Registry::Core::begin_snapshot() {
  std::lock_guard lock(mutex);
  if (stopped) return *stopped;
  return state.begin_snapshot();
}

Result<void> Registry::Core::restore(SnapshotReader& from) {
  auto restored = registry::KeysState::restore(from);
  if (!restored) return std::move(restored).error();
  become(*std::move(restored));
  return {};
}

void Registry::Core::become(registry::KeysState restored) {
  std::vector<std::pair<std::uint64_t, Position>> passed_by;
  News news;
  {
    std::lock_guard lock(mutex);
    state = std::move(restored);
    for (const auto& [number, pending] : pending_) {
      if (pending.at && pending.at <= state.applied()) passed_by.emplace_back(number, pending.at);
    }
    hub_.on_restored(state);
    kept_.drop_ended([this](LeaseId lease) { return state.find_lease(lease) != nullptr; },
                     news.losses);
    if (is_leading_) timer_.begin(host.now(), state);
    pump_watches(news);
    if (hub_.is_reading()) read_history_soon();
    arm();
  }
  for (const auto& [number, at] : passed_by) on_appended(number, number + 1, at);
  news.tell();
}

}  // namespace cluster
