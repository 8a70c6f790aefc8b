// Implements the public classes of the registry: turns calls into commands and responses into
// results. A backend (a member or a client) executes the commands.
#include "cluster/registry.hpp"

#include <chrono>
#include <mutex>
#include <optional>
#include <string>

#include "base/check.hpp"
#include "registry/client/remote_registry.hpp"
#include "registry/key_registry_core.hpp"

namespace cluster {

using registry::Backend;
using registry::KeyAnswer;
using registry::KeyCommand;

Result<TransactionResult> registry::transaction_of(KeyAnswer answer) {
  if (answer.is_trimmed) {
    return Error{Errc::too_large, "it was done, and its answer was too large to keep for a retry",
                 Outcome::maybe};
  }
  return TransactionResult{.revision = answer.revision,
                           .succeeded = answer.succeeded,
                           .results = std::move(answer.results)};
}

namespace {

using Book = std::shared_ptr<registry::SessionBook>;

// Checks the limits before the command is sent. The state checks them too, but its messages must be
// the same on all replicas; these may change.
std::optional<Error> problem_of_ttl(Duration ttl) {
  constexpr KeyLimits limits;
  static_assert(limits.lease_ttl_min == std::chrono::milliseconds(100) &&
                limits.lease_ttl_max == std::chrono::days(365));
  if (ttl >= limits.lease_ttl_min && ttl <= limits.lease_ttl_max) return std::nullopt;
  const std::string given =
      ttl < limits.lease_ttl_min
          ? std::to_string(std::chrono::floor<std::chrono::milliseconds>(ttl).count()) + " ms"
          : std::to_string(std::chrono::ceil<std::chrono::days>(ttl).count()) + " days";
  return Error{Errc::invalid_argument,
               "a lease of " + given + ": from 100 ms to 365 days are allowed"};
}

// In a fork, a lock that one of the parent's threads held is never released.
bool in_fork(const std::shared_ptr<Backend>& backend) {
  return backend && backend->runtime_host().is_forked();
}

Result<Revision> revision_of(KeyAnswer answer) { return answer.revision; }

Result<DeleteResult> deletion_of(KeyAnswer answer) {
  if (answer.is_trimmed) {
    return Error{Errc::too_large, "it was done, and its answer was too large to keep for a retry",
                 Outcome::maybe};
  }
  return std::get<DeleteResult>(std::move(answer.results.front()));
}

KeyCommand command_of(const KeyCallOptions& options, registry::KeyCommandBody body) {
  return {.space = options.space, .body = std::move(body)};
}

template <class T, class Make>
Op<T> ask(Backend& backend, KeyCommand command, const CallOptions& call, Make make,
          const Book& book = nullptr) {
  runtime::Host& host = backend.runtime_host();
  if (host.is_forked()) return Op<T>::ready(runtime::forked_error());
  Promise<T> promise(host.delivery());
  Op<T> op = promise.op();
  auto waiter = std::make_unique<registry::WaiterOf<T, Make>>(std::move(promise), std::move(make));
  backend.submit(std::move(command), call, std::move(waiter), book);
  return op;
}

Op<Revision> put_by(Backend& backend, PutKey put, const KeyCallOptions& options,
                    const Book& book = nullptr) {
  return ask<Revision>(backend, command_of(options, std::move(put)), options.call, revision_of,
                       book);
}

Op<DeleteResult> erase_by(Backend& backend, KeyRange range, const KeyCallOptions& options,
                          const Book& book = nullptr) {
  return ask<DeleteResult>(backend, command_of(options, DeleteKeys{.range = std::move(range)}),
                           options.call, deletion_of, book);
}

Op<TransactionResult> transact_by(Backend& backend, Transaction transaction,
                                  const KeyCallOptions& options, const Book& book = nullptr) {
  return ask<TransactionResult>(backend, command_of(options, std::move(transaction)), options.call,
                                registry::transaction_of, book);
}

// Waits for a grant. A lease's time runs from its request, so one that the registry keeps is
// requested again if the response was late. That renews it, or creates it anew.
class GrantWaiter final : public registry::Waiter {
 public:
  struct Request {
    LeaseInfo lease;
    bool is_kept = false;
    CallOptions call;
    int repeats_left = 3;
  };

  static void send(const std::shared_ptr<Backend>& backend, const Request& request,
                   Promise<LeaseInfo> promise) {
    backend->submit({.body = registry::GrantLease{request.lease.id, request.lease.ttl}},
                    request.call,
                    std::make_unique<GrantWaiter>(backend, request, std::move(promise)), nullptr);
  }

  GrantWaiter(const std::shared_ptr<Backend>& backend, Request request, Promise<LeaseInfo> promise)
      : backend_(backend),
        request_(std::move(request)),
        promise_(std::move(promise)),
        sent_at_(backend->runtime_host().now()) {}

  void answer(Result<KeyAnswer> granted) override {
    if (!granted) return promise_.complete(std::move(granted).error());
    const auto backend = request_.is_kept ? backend_.lock() : nullptr;
    if (!backend) return promise_.complete(request_.lease);
    const Duration taken = backend->runtime_host().now() - sent_at_;
    Duration& timeout = request_.call.timeout;
    const bool has_timeout = timeout > Duration::zero();
    if (taken > request_.lease.ttl / 2 && request_.repeats_left > 0 &&
        (!has_timeout || taken < timeout)) {
      --request_.repeats_left;
      if (has_timeout) timeout -= taken;
      return send(backend, request_, std::move(promise_));
    }
    backend->keep(request_.lease.id, request_.lease.ttl, sent_at_);
    promise_.complete(request_.lease);
  }

 private:
  const std::weak_ptr<Backend> backend_;
  Request request_;
  Promise<LeaseInfo> promise_;
  const Time sent_at_;
};

}  // namespace

Result<Registry> Registry::open(Runtime& runtime, RegistryOptions options) {
  if (runtime.host().is_forked()) return runtime::forked_error();
  auto core = std::make_shared<Core>(runtime.host(), options);
  options.log.state_machine = core.get();
  options.log.content = LogContent::registry;
  auto log = Log::open(runtime, std::move(options.log));
  if (!log) return std::move(log).error();
  core->start(*std::move(log));
  core->hold() = runtime.host().hold();
  return Registry(std::move(core));
}

Result<Registry> Registry::connect(Runtime& runtime, RegistryClientOptions options) {
  if (runtime.host().is_forked()) return runtime::forked_error();
  if (options.members.empty()) {
    return Error{Errc::invalid_argument, "RegistryClientOptions::members names nobody to ask"};
  }
  auto client = std::make_shared<registry::RemoteRegistry>(runtime.host(), std::move(options));
  client->start();
  client->hold() = runtime.host().hold();
  return Registry(std::move(client));
}

Registry::Registry(std::shared_ptr<Backend> backend) : backend_(std::move(backend)) {}
Registry::Registry(Registry&&) noexcept = default;
Registry& Registry::operator=(Registry&& other) noexcept {
  std::swap(backend_, other.backend_);
  return *this;
}
Registry::~Registry() {
  if (!backend_) return;
  if (backend_->runtime_host().is_forked()) {
    runtime::leave_to_parent(std::move(backend_));
    return;
  }
  const auto threads = std::move(backend_->hold().threads);
  backend_->stop();
}

bool Registry::is_member() const { return backend_->member_log() != nullptr; }

Log& Registry::log() {
  Log* log = backend_->member_log();
  CLUSTER_CHECK(log != nullptr, "a registry's log is asked of a member, not of a client");
  return *log;
}

Revision Registry::revision() const {
  if (in_fork(backend_)) return {};
  return backend_->revision();
}
Revision Registry::compacted() const {
  if (in_fork(backend_)) return {};
  return backend_->compacted();
}

Op<std::optional<KeyValue>> Registry::get(std::string key, const KeyCallOptions& options) {
  return backend_->get(std::move(key), options);
}

Op<RangeResult> Registry::range(KeyRange range, RangeOptions what, const KeyCallOptions& options) {
  return backend_->range(std::move(range), what, options);
}

// Writes.

Op<Revision> Registry::put(std::string key, Bytes value, const KeyCallOptions& options) {
  return put(PutKey{.key = std::move(key), .value = std::move(value)}, options);
}

Op<Revision> Registry::put(PutKey put, const KeyCallOptions& options) {
  return put_by(*backend_, std::move(put), options);
}

Op<DeleteResult> Registry::erase(KeyRange range, const KeyCallOptions& options) {
  return erase_by(*backend_, std::move(range), options);
}

Op<TransactionResult> Registry::transact(Transaction transaction, const KeyCallOptions& options) {
  if (registry::KeysState::is_read_only(transaction)) {
    return backend_->read(std::move(transaction), options);
  }
  return transact_by(*backend_, std::move(transaction), options);
}

// Leases.

Op<LeaseInfo> Registry::grant_lease(Duration ttl, bool is_kept, const CallOptions& options) {
  if (in_fork(backend_)) return Op<LeaseInfo>::ready(runtime::forked_error());
  if (auto problem = problem_of_ttl(ttl)) return Op<LeaseInfo>::ready(*std::move(problem));
  Promise<LeaseInfo> promise(backend_->runtime_host().delivery());
  Op<LeaseInfo> op = promise.op();
  const LeaseInfo lease{.id = backend_->draw_lease(), .ttl = ttl};
  GrantWaiter::send(backend_, {.lease = lease, .is_kept = is_kept, .call = options},
                    std::move(promise));
  return op;
}

Op<std::vector<LeaseId>> Registry::keep_alive(std::vector<LeaseId> leases,
                                              const CallOptions& options) {
  using Ended = std::vector<LeaseId>;
  return ask<Ended>(*backend_, {.body = registry::KeepAlive{std::move(leases)}}, options,
                    [](KeyAnswer answer) -> Result<Ended> { return answer.ended; });
}

Op<Revision> Registry::revoke_lease(LeaseId lease, const CallOptions& options) {
  if (in_fork(backend_)) return Op<Revision>::ready(runtime::forked_error());
  backend_->keep_no_longer(lease);
  return ask<Revision>(*backend_, {.body = registry::RevokeLease{lease}}, options, revision_of);
}

std::optional<LeaseInfo> Registry::lease(LeaseId lease) const {
  if (in_fork(backend_)) return {};
  return backend_->lease(lease);
}

Op<LeaseLoss> Registry::lease_loss(LeaseId lease) { return backend_->lease_loss(lease); }

// The rest.

Op<Revision> Registry::compact(Revision upto, const CallOptions& options) {
  return ask<Revision>(*backend_, {.body = registry::Compact{upto}}, options, revision_of);
}

Op<Revision> Registry::set_history_policy(HistoryPolicy policy, const CallOptions& options) {
  return ask<Revision>(*backend_, {.body = registry::SetHistoryPolicy{policy}}, options,
                       revision_of);
}

Op<Revision> Registry::set_namespace(std::string name, KeyQuota quota, const CallOptions& options) {
  return ask<Revision>(*backend_, {.body = registry::SetNamespace{std::move(name), quota}}, options,
                       revision_of);
}

Op<Revision> Registry::remove_namespace(std::string name, const CallOptions& options) {
  return ask<Revision>(*backend_, {.body = registry::RemoveNamespace{std::move(name)}}, options,
                       revision_of);
}

std::vector<NamespaceInfo> Registry::namespaces() const {
  if (in_fork(backend_)) return {};
  return backend_->namespaces();
}

Op<std::vector<NamespaceInfo>> Registry::list_namespaces(const CallOptions& options) {
  if (in_fork(backend_)) return Op<std::vector<NamespaceInfo>>::ready(runtime::forked_error());
  return backend_->list_namespaces(options);
}

Op<std::vector<LeaseInfo>> Registry::list_leases(const CallOptions& options) {
  if (in_fork(backend_)) return Op<std::vector<LeaseInfo>>::ready(runtime::forked_error());
  return backend_->list_leases(options);
}

// Sessions.

struct Registry::Session::Impl {
  ~Impl() {
    if (auto held = backend.lock(); held && !in_fork(held)) held->keep_no_longer(book->lease);
  }

  // Returns `f(Backend&)`, or fails with `closed` if the registry was destroyed.
  template <class T, class F>
  Op<T> with_backend(F f) {
    auto held = backend.lock();
    if (!held) return Op<T>::ready(Error{Errc::closed, "the registry was closed"});
    if (in_fork(held)) return Op<T>::ready(runtime::forked_error());
    return f(*held);
  }

  std::weak_ptr<Backend> backend;
  Book book;
};

Op<Registry::Session> Registry::open_session(Duration ttl, const CallOptions& options) {
  if (in_fork(backend_)) return Op<Session>::ready(runtime::forked_error());
  Promise<Session> promise(backend_->runtime_host().delivery());
  auto op = promise.op();
  grant_lease(ttl, true, options)
      .then([weak = std::weak_ptr(backend_),
             promise = std::move(promise)](Result<LeaseInfo> lease) mutable {
        if (!lease) return promise.complete(std::move(lease).error());
        auto impl = std::make_unique<Session::Impl>();
        impl->backend = weak;
        impl->book = std::make_shared<registry::SessionBook>();
        impl->book->lease = lease->id;
        promise.complete(Session(std::move(impl)));
      });
  return op;
}

Registry::Session::Session(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Registry::Session::Session(Session&&) noexcept = default;
Registry::Session& Registry::Session::operator=(Session&&) noexcept = default;
Registry::Session::~Session() = default;

LeaseId Registry::Session::lease() const { return impl_->book->lease; }

Op<Revision> Registry::Session::put(PutKey put, const KeyCallOptions& options) {
  return impl_->with_backend<Revision>(
      [&](Backend& backend) { return put_by(backend, std::move(put), options, impl_->book); });
}

Op<DeleteResult> Registry::Session::erase(KeyRange range, const KeyCallOptions& options) {
  return impl_->with_backend<DeleteResult>(
      [&](Backend& backend) { return erase_by(backend, std::move(range), options, impl_->book); });
}

Op<TransactionResult> Registry::Session::transact(Transaction transaction,
                                                  const KeyCallOptions& options) {
  return impl_->with_backend<TransactionResult>([&](Backend& backend) {
    return transact_by(backend, std::move(transaction), options, impl_->book);
  });
}

Op<Revision> Registry::Session::close(const CallOptions& options) {
  return impl_->with_backend<Revision>([&](Backend& backend) {
    backend.keep_no_longer(impl_->book->lease);
    return ask<Revision>(backend, {.body = registry::RevokeLease{impl_->book->lease}}, options,
                         revision_of);
  });
}

// Watches.

struct Registry::Watch::Impl {
  ~Impl() {
    if (in_fork(backend.lock())) static_cast<void>(watch.release());
  }

  std::weak_ptr<Backend> backend;
  std::mutex mutex;
  std::unique_ptr<registry::OpenWatch> watch;  // Guarded by `mutex`; null once it was closed.
  std::optional<WatchEnd> end;  // Guarded by `mutex`; how the watch had ended when it was closed.
};

Result<Registry::Watch> Registry::watch(KeyRange range, WatchOptions what,
                                        const KeyCallOptions& options) {
  if (in_fork(backend_)) return runtime::forked_error();
  auto watch = backend_->open_watch(range, what, options);
  if (!watch) return std::move(watch).error();
  auto impl = std::make_unique<Watch::Impl>();
  impl->backend = backend_;
  impl->watch = *std::move(watch);
  return Watch(std::move(impl));
}

Registry::Watch::Watch(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Registry::Watch::Watch(Watch&&) noexcept = default;
Registry::Watch& Registry::Watch::operator=(Watch&&) noexcept = default;
Registry::Watch::~Watch() = default;

Op<WatchBatch> Registry::Watch::next() {
  if (in_fork(impl_->backend.lock())) return Op<WatchBatch>::ready(runtime::forked_error());
  std::lock_guard lock(impl_->mutex);
  return impl_->watch ? impl_->watch->next() : Op<WatchBatch>::ready(impl_->end->error);
}

std::optional<WatchEnd> Registry::Watch::ended() const {
  if (in_fork(impl_->backend.lock())) return WatchEnd{.error = runtime::forked_error()};
  std::lock_guard lock(impl_->mutex);
  return impl_->watch ? impl_->watch->ended() : impl_->end;
}

void Registry::Watch::close() {
  if (in_fork(impl_->backend.lock())) return;
  std::unique_lock lock(impl_->mutex);
  if (!impl_->watch) return;
  impl_->end = impl_->watch->ended();
  if (!impl_->end) impl_->end = WatchEnd{.error = {Errc::closed, "the watch was closed"}};
  auto watch = std::move(impl_->watch);
  lock.unlock();
}

}  // namespace cluster
