// The state behind a `Log`, for the files that define its methods.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "base/bytes/compression.hpp"
#include "cluster/log.hpp"
#include "replog/client_service.hpp"
#include "replog/driver.hpp"
#include "runtime/inbox.hpp"

namespace cluster {

// Shared with calls that are on their way between threads. The driver itself is created and
// destroyed on the node thread.
struct Log::Impl : std::enable_shared_from_this<Log::Impl> {
  Impl(runtime::Host& h, LogOptions o) : host(h), options(std::move(o)) {}
  explicit Impl(runtime::Host& users) : host(users), is_view(true) { hold.threads.reset(); }

  runtime::Host& host;
  runtime::HostHold hold = host.hold();
  LogOptions options;
  const bool is_view = false;  // This object shows another log.
  runtime::ListenerId own_listener;
  // For a log of a `LogHost`: keeps what the logs share alive.
  std::shared_ptr<void> keeps;
  std::unique_ptr<replog::Driver> driver;          // Node thread.
  std::unique_ptr<replog::ClientService> service;  // Node thread; null if clients are not served.

  std::vector<Callback> on_close;  // Node thread. They run before the driver ends.

  runtime::Inbox<replog::ProposeCall> proposals;

  mutable std::mutex mutex;
  std::shared_ptr<Impl> viewed;  // Guarded. For a view: its log, or null before `show`.
  replog::LogStatus status;      // Guarded.
  // Guarded. Collects appends until the node thread takes them.
  std::vector<replog::AppendCall> inbox;
  bool is_draining = false;      // Guarded.
  std::size_t drained_last = 0;  // Node thread.

  std::function<void()> on_closed;  // `~Log` calls it once nothing uses the files or the state.

  std::shared_ptr<Impl> seen() const {
    if (host.is_forked()) return nullptr;  // The mutex may be locked for ever.
    std::lock_guard lock(mutex);
    return viewed;
  }

  replog::LogStatus read_status() const {
    if (host.is_forked()) return {};
    if (auto home = seen()) return home->read_status();
    std::lock_guard lock(mutex);
    return status;
  }

  // Runs `f(Driver&)` on the node thread, unless the log is closed by then.
  template <class F>
  void on_driver(F f) {
    auto home = is_view ? std::weak_ptr<Impl>(seen()) : weak_from_this();
    host.post([weak = std::move(home), f = std::move(f)]() mutable {
      auto self = weak.lock();
      if (self && self->driver) f(*self->driver);
    });
  }

  // Calls `(driver.*f)(args..., promise, options)` on the node thread.
  template <class T, class F, class... Args>
  Op<T> call(const CallOptions& with, F f, Args... args) {
    if (host.is_forked()) return Op<T>::ready(runtime::forked_error());
    Promise<T> promise(host.delivery());
    Op<T> op = promise.op();
    on_driver([with, f, promise = std::move(promise),
               ... args = std::move(args)](replog::Driver& one) mutable {
      (one.*f)(std::move(args)..., std::move(promise), with);
    });
    return op;
  }

  // Calls `f(Driver&)` on the node thread and waits for its result; returns `T()` if the log is
  // closed.
  template <class T, class F>
  T ask_driver(F f) const {
    T answer{};
    const auto home = seen();
    const Impl& at = home ? *home : *this;
    runtime::run_on_node(host, [&] {
      if (at.driver) answer = f(*at.driver);
    });
    return answer;
  }

  // Returns why nothing can be written here, if that is so.
  std::optional<Error> refusal() const {
    if (host.is_forked()) return runtime::forked_error();
    if (!is_view) return std::nullopt;
    return Error{Errc::unsupported,
                 "this log keeps the cluster's own entries; write to the registry on it, or open a "
                 "log of your own"};
  }

  // Compresses `data` on the caller's thread to spare the node thread. Returns its entry's kind.
  replog::Kind pack(Bytes& data) const {
    std::size_t size = data.size();
    if (options.compress_min == 0 || size < options.compress_min) return replog::Kind::data;
    if (size > options.entry_size_max) return replog::Kind::data;
    Bytes packed = compress(data.view());
    if (packed.empty()) return replog::Kind::data;
    data = std::move(packed);
    return replog::Kind::packed;
  }

  Op<Position> append(Bytes data, std::uint64_t term, const CallOptions& with) {
    if (auto refused = refusal()) return Op<Position>::ready(*std::move(refused));
    Promise<Position> promise(host.delivery());
    Op<Position> op = promise.op();
    replog::Kind kind = pack(data);
    push({std::move(data), term, std::move(promise), kind, with, nullptr});
    return op;
  }

  Op<std::vector<Position>> append(std::vector<Bytes> entries, std::uint64_t term,
                                   const CallOptions& with) {
    if (entries.empty()) return Op<std::vector<Position>>::ready(std::vector<Position>{});
    if (auto refused = refusal()) return Op<std::vector<Position>>::ready(*std::move(refused));
    Promise<std::vector<Position>> promise(host.delivery());
    auto op = promise.op();
    auto batch = std::make_unique<replog::AppendBatch>(
        replog::AppendBatch{.entries = {}, .promise = std::move(promise)});
    batch->entries.reserve(entries.size());
    for (Bytes& data : entries) {
      replog::Kind kind = pack(data);
      batch->entries.push_back({std::move(data), kind});
    }
    push({Bytes{}, term, Promise<Position>::none(), replog::Kind::data, with, std::move(batch)});
    return op;
  }

  Op<Bytes> propose(Bytes command, const std::optional<replog::CommandKey>&, const CallOptions&);

  void push(replog::AppendCall call) {
    bool is_first = false;
    {
      std::lock_guard lock(mutex);
      inbox.push_back(std::move(call));
      is_first = !std::exchange(is_draining, true);
    }
    if (is_first) {
      host.post_gathered([weak = weak_from_this()] {
        if (auto self = weak.lock()) self->drain();
      });
    }
  }

  void drain() {
    std::vector<replog::AppendCall> calls;
    calls.reserve(drained_last);  // The next batch is usually as large as the last.
    {
      std::lock_guard lock(mutex);
      calls.swap(inbox);
      is_draining = false;
    }
    drained_last = calls.size();
    if (driver) driver->append(std::move(calls));
  }
};

// Lets this module build a `Log` without widening its public interface.
struct LogAccess {
  static Log make(std::shared_ptr<Log::Impl> impl) { return Log(std::move(impl)); }
  static const Log::Impl& impl(const Log& log) { return *log.impl_; }
  static Log::Impl& impl(Log& log) { return *log.impl_; }
  static Log make_view(runtime::Host& users) { return Log(std::make_shared<Log::Impl>(users)); }
  static const std::shared_ptr<Log::Impl>& shared_impl(const Log& log) { return log.impl_; }
  static std::shared_ptr<Log::Impl> make_impl(runtime::Host& host, LogOptions options) {
    return std::make_shared<Log::Impl>(host, std::move(options));
  }
};

}  // namespace cluster
