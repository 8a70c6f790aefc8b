#include "registry/client/remote_registry.hpp"

#include <functional>
#include <stop_token>
#include <utility>

#include "api/wire/member_messages.hpp"
#include "registry/client/remote_watch.hpp"

namespace cluster::registry {
namespace {

// How long `stop` waits for leases to be revoked.
constexpr Duration close_timeout = std::chrono::seconds(1);

class Nobody final : public Waiter {
 public:
  void answer(Result<KeyAnswer>) override {}
};

Error client_closed() { return {Errc::closed, "the registry was closed", Outcome::maybe}; }

// Calls `on_stop` if the caller cancels the command before its result is there.
class CancellableWaiter final : public Waiter {
 public:
  CancellableWaiter(std::unique_ptr<Waiter> waiter, const std::stop_token& cancel,
                    std::function<void()> on_stop)
      : waiter_(std::move(waiter)), on_stop_(cancel, std::move(on_stop)) {}
  void answer(Result<KeyAnswer> result) override { waiter_->answer(std::move(result)); }

 private:
  const std::unique_ptr<Waiter> waiter_;
  const std::stop_callback<std::function<void()>> on_stop_;
};

Result<RangeResult> range_of(KeyAnswer answer) {
  const bool is_range =
      answer.results.size() == 1 && std::holds_alternative<RangeResult>(answer.results[0]);
  if (!is_range) return Error{Errc::protocol, "the answer is of another kind than the question"};
  return std::get<RangeResult>(std::move(answer.results[0]));
}

Transaction read_of(KeyRange range, RangeOptions what) {
  return {.when = {}, .then = {ReadKeys{std::move(range), what}}, .otherwise = {}};
}

}  // namespace

Result<KeyAnswer> answer_of(Result<wire::AdminBody> body) {
  auto answer = admin::expect<wire::KeysAnswer>(std::move(body));
  if (!answer) return std::move(answer).error();
  auto decoded = decode_answer(answer->answer.view());
  return decoded ? *std::move(decoded) : Result<KeyAnswer>(std::move(decoded).error());
}

RemoteRegistry::RemoteRegistry(runtime::Host& host, RegistryClientOptions options)
    : host_(host),
      options_(std::move(options)),
      logger_(host.logger().with_part("registry")),
      members_(
          std::make_unique<admin::Client>(host, options_.members, std::nullopt, options_.token)),
      core_({.session_ttl = options_.session_ttl,
             .queue_bytes_max = options_.queue_bytes_max,
             .clock_drift_permille_max = options_.clock_drift_permille_max}) {}

void RemoteRegistry::start() {
  runtime::run_on_node(host_, [this] {
    alarm_ = host_.make_alarm([weak = weak_from_this()] {
      auto self = weak.lock();
      if (!self) return;
      self->apply([&](ClientCore& core, Effects& effects) {
        self->armed_ = time_never;
        core.on_time(self->host_.now(), effects);
      });
    });
  });
}

void RemoteRegistry::stop() {
  std::shared_ptr<SessionBook> own;
  {
    std::lock_guard lock(mutex_);
    if (stopped_) return;
    own = core_.take_session();
  }
  if (own) {
    submit({.body = RevokeLease{own->lease}}, {.timeout = close_timeout},
           std::make_unique<Nobody>(), nullptr);
  }
  Effects effects;
  std::unique_ptr<admin::Client> members;
  {
    std::unique_lock lock(mutex_);
    const bool can_wait = !host_.on_node_thread() && !host_.delivery()->is_current();
    if (can_wait) {
      revoked_.wait_for(lock, close_timeout, [this] { return core_.revocations() == 0; });
    }
    stopped_ = client_closed();
    core_.end_all(client_closed(), effects);
    members = std::move(members_);
  }
  runtime::run_on_node(host_, [this] { alarm_.reset(); });
  members.reset();
  tell(effects);
}

void RemoteRegistry::set_members(std::vector<Endpoint> members) {
  const std::lock_guard lock(mutex_);
  if (!stopped_) members_->set_masters(std::move(members));
}

void RemoteRegistry::tell(Effects& effects) {
  for (auto& [waiter, answer] : effects.answers) waiter->answer(std::move(answer));
  for (auto& [promise, loss] : effects.losses) promise.complete(std::move(loss));
}

void RemoteRegistry::perform(Effects& effects) {
  for (Effects::Send& send : effects.sends) {
    ask_locked(wire::AskKeys{std::move(send.command)}, send.timeout)
        .then([weak = weak_from_this(), number = send.number](Result<wire::AdminBody> body) {
          auto self = weak.lock();
          if (!self) return;
          self->apply([&](ClientCore& core, Effects& more) {
            core.on_answer(self->host_.now(), number, answer_of(std::move(body)), more);
          });
        });
  }
  if (effects.opens_session) open_session();
  if (!effects.renewal.leases.empty()) renew(std::move(effects.renewal));
  if (core_.revocations() == 0) revoked_.notify_all();
  arm();
}

void RemoteRegistry::open_session() {
  const LeaseId lease = draw_lease();
  const Time sent_at = host_.now();
  const KeyCommand grant{.body = GrantLease{lease, options_.session_ttl}};
  ask_locked(wire::AskKeys{encode(grant)}, options_.request_timeout)
      .then([weak = weak_from_this(), lease, sent_at](Result<wire::AdminBody> body) {
        auto self = weak.lock();
        if (!self) return;
        self->apply([&](ClientCore& core, Effects& more) {
          core.on_session(self->host_.now(), lease, sent_at, answer_of(std::move(body)), more);
        });
      });
}

Revision RemoteRegistry::revision() const {
  std::lock_guard lock(mutex_);
  return core_.revision();
}

Op<wire::AdminBody> RemoteRegistry::ask(wire::AdminBody question, Duration timeout) {
  std::lock_guard lock(mutex_);
  return ask_locked(std::move(question), timeout);
}

Op<wire::AdminBody> RemoteRegistry::ask_locked(wire::AdminBody question, Duration timeout) {
  if (stopped_) {
    // Complete on the delivering thread, because the caller may hold a mutex that its continuation
    // acquires.
    Promise<wire::AdminBody> promise(host_.delivery());
    auto op = promise.op();
    promise.complete(*stopped_);
    return op;
  }
  return members_->ask(std::move(question),
                       timeout > Duration{} ? timeout : options_.request_timeout);
}

// Reads.

template <class T, class Make>
Op<T> RemoteRegistry::ask_keys(Transaction read, const KeyCallOptions& call, Make make) {
  if (host_.is_forked()) return Op<T>::ready(runtime::forked_error());
  Promise<T> promise(host_.delivery());
  Op<T> op = promise.op();
  submit({.space = call.space, .body = std::move(read)}, call.call,
         std::make_unique<WaiterOf<T, Make>>(std::move(promise), std::move(make)), nullptr);
  return op;
}

Op<std::optional<KeyValue>> RemoteRegistry::get(std::string key, const KeyCallOptions& call) {
  using Found = std::optional<KeyValue>;
  return ask_keys<Found>(read_of(KeyRange::key(std::move(key)), {}), call,
                         [](KeyAnswer answer) -> Result<Found> {
                           auto found = range_of(std::move(answer));
                           if (!found) return std::move(found).error();
                           if (found->keys.empty()) return Found();
                           return Found(std::move(found->keys.front()));
                         });
}

Op<RangeResult> RemoteRegistry::range(KeyRange range, RangeOptions what,
                                      const KeyCallOptions& call) {
  return ask_keys<RangeResult>(read_of(std::move(range), what), call, range_of);
}

Op<TransactionResult> RemoteRegistry::read(Transaction transaction, const KeyCallOptions& call) {
  return ask_keys<TransactionResult>(std::move(transaction), call, transaction_of);
}

// Commands.

void RemoteRegistry::submit(KeyCommand command, const CallOptions& call,
                            std::unique_ptr<Waiter> waiter,
                            const std::shared_ptr<SessionBook>& session) {
  Effects effects;
  {
    std::lock_guard lock(mutex_);
    const std::uint64_t number = ++numbers_;
    if (call.cancel.stop_possible()) {
      // `cancel` may call this at once, and the mutex is held, so another thread goes on.
      auto on_stop = [this, weak = weak_from_this(), number] {
        host_.delivery()->execute([weak, number] {
          auto self = weak.lock();
          if (!self) return;
          self->apply([&](ClientCore& core, Effects& more) {
            core.cancel(self->host_.now(), number, more);
          });
        });
      };
      waiter =
          std::make_unique<CancellableWaiter>(std::move(waiter), call.cancel, std::move(on_stop));
    }
    if (stopped_) {
      effects.answers.emplace_back(std::move(waiter), Error{stopped_->code, stopped_->context});
    } else {
      const Duration patience = call.timeout > Duration{} ? call.timeout : options_.request_timeout;
      core_.submit(host_.now(), number, std::move(command), host_.now() + patience,
                   std::move(waiter), session, effects);
      perform(effects);
    }
  }
  tell(effects);
}

// The revisions at which watches begin.

Op<Revision> RemoteRegistry::mark() {
  Promise<Revision> promise(host_.delivery());
  auto op = promise.op();
  {
    std::lock_guard lock(mutex_);
    core_.begin_mark();
  }
  range(KeyRange::key("-"), {.count_only = true}, {})
      .then(
          [weak = weak_from_this(), promise = std::move(promise)](Result<RangeResult> now) mutable {
            if (auto self = weak.lock()) {
              self->apply(
                  [&](ClientCore& core, Effects& more) { core.end_mark(self->host_.now(), more); });
            }
            promise.complete(now ? Result<Revision>(now->revision) : std::move(now).error());
          });
  return op;
}

Result<std::unique_ptr<OpenWatch>> RemoteRegistry::open_watch(const KeyRange& range,
                                                              const WatchOptions& what,
                                                              const KeyCallOptions& call) {
  if (host_.is_forked()) return runtime::forked_error();
  {
    std::lock_guard lock(mutex_);
    if (stopped_) return *stopped_;
  }
  if (range.is_empty() || (!what.puts && !what.deletes)) {
    return Error{Errc::invalid_argument,
                 "a watch of nothing: its range is empty, or it wants neither puts nor deletions"};
  }
  return std::unique_ptr<OpenWatch>(
      std::make_unique<RemoteWatch>(shared_from_this(),
                                    KeyWatchRequest{.space = call.space,
                                                    .range = range,
                                                    .from = what.from,
                                                    .puts = what.puts,
                                                    .deletes = what.deletes,
                                                    .wants_previous = what.wants_previous},
                                    what.wants_progress));
}

}  // namespace cluster::registry
