// Implements `LogHost`: opens logs that share a journal, a listener and connections.
#include "cluster/log_host.hpp"

#include <mutex>
#include <set>
#include <utility>

#include "replog/client_router.hpp"
#include "replog/founding.hpp"
#include "replog/hosting/member_options.hpp"
#include "replog/hosting/stored_replica.hpp"
#include "replog/journal/journal_store.hpp"
#include "replog/journal/shared_store.hpp"
#include "replog/log_impl.hpp"
#include "replog/open.hpp"
#include "replog/shared_logs.hpp"
#include "replog/storage/disks.hpp"
#include "runtime/host.hpp"

namespace cluster {
namespace {

Error wrong_option(std::string what) { return Error{Errc::invalid_argument, std::move(what)}; }

Result<std::unique_ptr<replog::Store>> open_host_journal(runtime::Host& host,
                                                         const LogHostOptions& options) {
  replog::Identity identity{
      .cluster = options.cluster, .member = options.self, .incarnation = host.random_seed() | 1};
  if (replog::Disks* disks = host.disks()) return disks->open_store(options.directory, identity);
  auto directory = replog::Directory::open(options.directory, identity, replog::shared_journal);
  if (!directory) return std::move(directory).error();
  replog::JournalOptions journal_options;
  journal_options.bytes_max = options.store_bytes_max;
  if (host.lends_background()) {
    journal_options.prepare_on = [&host](Callback step) { host.post_background(std::move(step)); };
  }
  return replog::open_journal_store(*std::move(directory), journal_options);
}

Result<void> check_options(const LogHostOptions& options) {
  if (options.listen.host.empty()) {
    return wrong_option(
        "LogHostOptions::listen is empty: say where the other hosts reach this one");
  }
  if (options.self.value() > replog::member_id_max) {
    return wrong_option("LogHostOptions::self is not in 1.." +
                        std::to_string(replog::member_id_max));
  }
  if (options.beat_interval <= Duration::zero() ||
      options.beat_interval * 3 > options.silence_max) {
    return wrong_option("LogHostOptions::silence_max must be at least three beat_intervals");
  }
  return replog::check_addresses("LogHostOptions::addresses", options.addresses);
}

}  // namespace

// Kept alive by the host and by each open log.
struct LogHost::Impl : std::enable_shared_from_this<Impl> {
  Impl(runtime::Host& h, LogHostOptions o, std::shared_ptr<replog::SharedStore> s)
      : host(h), options(std::move(o)), store(std::move(s)) {}
  ~Impl() {
    runtime::run_on_node(host, [this] {
      clients.reset();
      logs.reset();
      if (listener) host.transport().stop_listening(listener);
      // Another process may open the directory only after all writes have finished.
      host.finish_groups();
    });
  }

  Result<void> start() {
    Result<runtime::ListenerId> listening = Error{};
    runtime::run_on_node(host, [&] {
      listening = host.transport().listen(options.listen);
      if (!listening) return;
      listener = *listening;
      options.listen = host.transport().endpoint(listener);
      replog::SharedLogsOptions shared{.identity = store->identity(),
                                       .addresses = options.addresses,
                                       .silence_max = options.silence_max,
                                       .beat_interval = options.beat_interval,
                                       .balance_leaders = options.balance_leaders,
                                       .space_needs = [this] { return store->space_needs(); }};
      shared.transfers_max = options.transfers_max;
      shared.transfer_bytes_per_second = options.transfer_bytes_per_second;
      clients = std::make_unique<replog::ClientRouter>(host, listener);
      logs = std::make_unique<replog::SharedLogs>(
          host, listener, shared, [keeps = store](const std::vector<replog::LogChanges>& changes) {
            return keeps->commit(changes);
          });
    });
    return listening ? Result<void>{} : Result<void>{std::move(listening).error()};
  }

  // Fills in the options that the host decides for its logs; fails if they are given and differ.
  Result<void> complete(const replog::StoredReplica& replica, LogOptions& given) const {
    const replog::Identity& identity = store->identity();
    bool is_other = (given.cluster && given.cluster != identity.cluster) ||
                    (given.self && given.self != identity.member);
    if (is_other) return wrong_option("LogOptions name another cluster or member than the host's");
    if (!given.directory.empty() || !given.listen.host.empty()) {
      return wrong_option("LogOptions::directory and listen are the host's: leave them empty");
    }
    if (!given.addresses.empty()) {
      return wrong_option("LogOptions::addresses is the host's: set LogHostOptions::addresses");
    }
    given.addresses = options.addresses;
    given.cluster = identity.cluster;
    given.self = identity.member;
    given.store_bytes_max = options.store_bytes_max;
    given.directory = replica.directory();
    if (!given.join.empty() || !given.addresses.empty()) given.listen = options.listen;
    return {};
  }

  // Calls `f(StoredReplica&)` if the log is closed, and keeps other calls away from it meanwhile.
  template <class T, class F>
  Result<T> with_closed(LogId log, F f) {
    if (host.is_forked()) return runtime::forked_error();
    if (!log) return wrong_option("a log's id is not 0");
    const std::string name = "log " + std::to_string(log.value());
    {
      std::lock_guard lock(mutex);
      if (open_logs.contains(log))
        return wrong_option(name + " is open already; destroy its Log first");
      if (!busy.insert(log).second)
        return wrong_option(name + " is being opened or removed by another call");
    }
    replog::StoredReplica replica(host, *store, options.directory, log);
    Result<T> result = f(replica);
    std::lock_guard lock(mutex);
    busy.erase(log);
    return result;
  }

  Result<Log> open(LogId log, LogOptions given) {
    auto opened = replog::open_shared(host, {logs.get(), log, clients.get()}, std::move(given),
                                      store->store_of(log), shared_from_this());
    if (!opened) return opened;
    LogAccess::impl(*opened).on_closed = [this, log] {
      std::lock_guard lock(mutex);
      open_logs.erase(log);
    };
    std::lock_guard lock(mutex);
    open_logs.insert(log);
    return opened;
  }

  runtime::Host& host;
  runtime::HostHold hold = host.hold();
  LogHostOptions options;
  std::shared_ptr<replog::SharedStore> store;
  runtime::ListenerId listener;
  std::unique_ptr<replog::SharedLogs> logs;       // Node thread.
  std::unique_ptr<replog::ClientRouter> clients;  // Node thread.
  std::mutex mutex;
  std::set<LogId> busy;       // Guarded. See `with_closed`.
  std::set<LogId> open_logs;  // Guarded. Includes those whose `~Log` still runs.
};

LogHost::LogHost(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
LogHost::LogHost(LogHost&&) noexcept = default;
LogHost::~LogHost() {
  if (impl_ && impl_->host.is_forked()) runtime::leave_to_parent(std::move(impl_));
}

Result<LogHost> LogHost::open(Runtime& runtime, LogHostOptions options) {
  if (runtime.host().is_forked()) return runtime::forked_error();
  if (auto checked = check_options(options); !checked) return std::move(checked).error();
  auto journal = open_host_journal(runtime.host(), options);
  if (!journal) return std::move(journal).error();
  auto store = replog::SharedStore::open(*std::move(journal));
  if (!store) return std::move(store).error();
  for (LogId log : (*store)->removed_logs()) {
    auto cleaned =
        replog::StoredReplica(runtime.host(), **store, options.directory, log).clean_up();
    if (cleaned) continue;
    runtime.host().logger().warning("cannot delete a removed log", "why",
                                    cleaned.error().message());
  }
  // Logs that were founded after a move cannot tell that an address is older than they are.
  for (LogId log : options.addresses.empty() ? std::vector<LogId>{} : (*store)->logs()) {
    replog::drop_stale_address(options.addresses, (*store)->identity().member, options.listen,
                               (*store)->configuration_of(log), runtime.host().logger());
  }
  auto impl = std::make_shared<Impl>(runtime.host(), std::move(options), *std::move(store));
  if (auto started = impl->start(); !started) return std::move(started).error();
  return LogHost(std::move(impl));
}

Result<Log> LogHost::open_log(LogId log, LogOptions options) {
  return impl_->with_closed<Log>(log, [&](replog::StoredReplica& replica) -> Result<Log> {
    auto ready = impl_->complete(replica, options);
    if (ready) ready = replica.revive(options);
    if (!ready) return std::move(ready).error();
    return impl_->open(log, std::move(options));
  });
}

Result<Log> LogHost::found_log(LogId log, LogOptions options) {
  return impl_->with_closed<Log>(log, [&](replog::StoredReplica& replica) -> Result<Log> {
    if (replica.exists()) return replog::already_founded_error("log " + to_field(log));
    auto ready = replog::check_can_found(options);
    if (ready) ready = impl_->complete(replica, options);
    if (ready) ready = replica.revive(options);
    if (!ready) return std::move(ready).error();
    return impl_->open(log, std::move(options));
  });
}

Result<void> LogHost::remove_log(LogId log) {
  return impl_->with_closed<void>(log,
                                  [](replog::StoredReplica& replica) { return replica.remove(); });
}

Result<Log> LogHost::restore_log(LogId log, const std::string& path, LogOptions options) {
  return impl_->with_closed<Log>(log, [&](replog::StoredReplica& replica) -> Result<Log> {
    auto ready = impl_->complete(replica, options);
    if (ready) ready = replica.restore(path, options, impl_->options.listen);
    if (!ready) return std::move(ready).error();
    options.members.clear();
    options.join.clear();
    auto opened = impl_->open(log, std::move(options));
    if (!opened) static_cast<void>(replica.remove());  // So that the call can be repeated.
    return opened;
  });
}

Result<Log> LogHost::recover_log(LogId log, LogOptions options) {
  return impl_->with_closed<Log>(log, [&](replog::StoredReplica& replica) -> Result<Log> {
    auto ready = impl_->complete(replica, options);
    if (ready) ready = replica.recover(options, impl_->options.listen);
    if (!ready) return std::move(ready).error();
    return impl_->open(log, std::move(options));
  });
}

NodeId LogHost::self() const { return impl_->store->identity().member; }
Endpoint LogHost::endpoint() const { return impl_->options.listen; }
std::vector<LogId> LogHost::logs() const {
  return impl_->host.is_forked() ? std::vector<LogId>{} : impl_->store->logs();
}

Metrics LogHost::metrics() const {
  Metrics metrics;
  runtime::run_on_node(impl_->host, [&] { metrics = impl_->logs->metrics(); });
  return metrics;
}

}  // namespace cluster
