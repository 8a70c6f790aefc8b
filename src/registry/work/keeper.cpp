#include "registry/work/keeper.hpp"

#include <algorithm>
#include <utility>

#include "registry/key_registry_core.hpp"
#include "registry/work/calls/exchange.hpp"

namespace cluster::work {
namespace {

constexpr Duration retry_pause = std::chrono::milliseconds(50);
constexpr Duration follow_pause = std::chrono::milliseconds(500);
constexpr Duration leave_timeout = std::chrono::seconds(30);

template <class T>
void drop(Op<T> op) {
  std::move(op).then([](const Result<T>&) {});
}

WorkOptions named(WorkOptions options, std::uint64_t seed) {
  if (options.member.empty()) options.member = std::to_string(seed);
  return options;
}

}  // namespace

Keeper::Keeper(Registry& registry, WorkOptions options, std::shared_ptr<CallPort> port)
    : registry_(registry::RegistryAccess::alias(registry)),
      host_(registry::RegistryAccess::host(registry)),
      logger_(host_.logger().with_part("work")),
      options_(named(std::move(options), host_.random_seed())),
      exchange_(
          std::make_shared<Exchange>(host_, std::move(port), options_.member, options_.space)) {}

void Keeper::begin() {
  auto on_news = [weak = weak_from_this()](Result<registry::Follower::News> news) {
    if (auto self = weak.lock()) self->on_news(std::move(news));
  };
  follower_ = std::make_shared<registry::Follower>(*registry_, KeyRange::prefix(key_prefix),
                                                   options_.space, std::move(on_news));
  host_.post([alarm = alarm_, &host = host_, weak = weak_from_this()] {
    *alarm = host.make_alarm([weak] {
      auto self = weak.lock();
      if (self) self->soon([raw = self.get()] { raw->armed_ = time_never; });
    });
  });
  begin_calls();
  soon([this] { follower_->begin(); });
}

void Keeper::end() {
  is_over_ = true;
  exchange_->end();
  follower_->end();
  host_.post([alarm = alarm_] { alarm->reset(); });
  // If pieces still run here, others get them when the lease expires. If none does, the lease is
  // ended immediately.
  host_.delivery()->execute([self = shared_from_this()] {
    self->has_ended_ = true;
    self->end_lost_leases(self->host_.now());
    if (self->session_ && !self->has_pieces()) drop(self->session_->close());
    const Error closed{Errc::closed, "the `Work` that gave this piece was destroyed"};
    for (auto& [kind, offer] : self->offers_) {
      for (auto& [piece, instance] : std::exchange(offer.instances, {})) instance->stop(closed);
    }
    self->session_.reset();
    self->lost_.clear();
    self->drains_.clear();
    self->departures_.clear();
    // The host's functions may hold references to this object.
    self->offers_.clear();
    self->watchers_.clear();
    self->extension_.reset();
  });
}

// `what` may use this object.
void Keeper::soon(Callback what) {
  {
    std::lock_guard lock(mutex_);
    inbox_.push_back(std::move(what));
    if (std::exchange(is_look_due_, true)) return;
  }
  host_.delivery()->execute([self = shared_from_this()] { self->look(); });
}

void Keeper::look() {
  std::deque<Callback> inbox;
  {
    std::lock_guard lock(mutex_);
    inbox.swap(inbox_);
    is_look_due_ = false;
  }
  if (has_ended_) return;
  // Run the inbox even if `end` was called meanwhile, because the last piece may have stopped just
  // before.
  for (Callback& one : inbox) one();
  if (is_over_) return;
  const Time now = host_.now();
  if (retry_at_ <= now) retry_at_ = time_never;
  if (follow_at_ <= now) {
    follow_at_ = time_never;
    follower_->begin();
  }
  if (retry_at_ == time_never && view_problem_.empty()) join();
  follow_tables(now);
  end_drains(now);
  end_lost_leases(now);
  look_at_departure();
  write_own_rows();
  coordinate(now);
  if (std::exchange(has_news_, false)) {
    for (std::size_t i = 0; i < watchers_.size() && !is_over_; ++i) tell(*watchers_[i]);
    if (extension_) extension_->on_rows();
  }
  if (!is_over_) arm();
}

void Keeper::extend(Extension extension) {
  soon([this, extension = std::move(extension)] {
    extension_ = extension;
    if (closed_) extension.on_closed(*closed_);
    has_news_ = true;
  });
}

// News.

void Keeper::on_news(Result<registry::Follower::News> news) {
  if (is_over_) return;
  if (news) {
    note(*news);
  } else if (news.error().code == Errc::not_found || news.error().code == Errc::permission) {
    // The namespace may yet be created, and a certificate renewed.
    const std::lock_guard lock(mutex_);
    if (std::exchange(view_problem_, news.error().context) != view_problem_)
      logger_.warning("cannot read its rows", "why", news.error().message());
    follow_at_ = host_.now() + follow_pause;
  } else {
    close(news.error());
  }
  soon([] {});
}

void Keeper::note(const registry::Follower::News& news) {
  const ByteView reports = "work/report/";
  bool is_of_tables = news.is_whole;
  {
    std::lock_guard lock(mutex_);
    if (news.is_whole) view_.clear();
    view_problem_.clear();
    for (const KeyEvent& event : news.events) {
      if (event.kind == KeyEvent::Kind::put) {
        view_.put(event.now, logger_);
      } else {
        view_.erase(event.now.key);
      }
      if (!event.now.key.starts_with(reports)) is_of_tables = true;
    }
    view_.reach(news.upto);
  }
  has_view_ = true;
  if (!news.is_whole && news.events.empty()) return;  // Only time has passed.
  exchange_->on_routes();
  has_news_ = true;
  has_changed_ = true;
  if (!is_of_tables) return;
  for (auto& [kind, offer] : offers_) offer.is_stale = true;
}

void Keeper::close(const Error& why) {
  if (extension_) extension_->on_closed(why);
  if (closed_) return;
  closed_ = why;
  if (why.code != Errc::closed) logger_.error("takes part no more", "why", why.message());
  lose(self_);
  for (auto& [number, departure] : departures_) departure.promise.complete(why);
  departures_.clear();
}

// Membership.

// A lease's time starts when it is requested, so a request that waits for a leader could yield an
// expired lease. Therefore read a key first, which completes only when there is a leader.
void Keeper::join() {
  if (session_ || is_joining_ || is_leaving_ || closed_) return;
  is_joining_ = true;
  registry_->get(key_prefix, {.space = options_.space})
      .then([weak = weak_from_this()](const Result<std::optional<KeyValue>>& read) {
        auto self = weak.lock();
        if (!self || self->is_over_) return;
        if (!read) return self->on_session(read.error());
        self->open_session();
      });
}

void Keeper::open_session() {
  registry_->open_session(options_.ttl, {.timeout = options_.ttl})
      .then([weak = weak_from_this()](Result<Registry::Session> session) {
        auto self = weak.lock();
        if (self && !self->is_over_) self->on_session(std::move(session));
      });
}

void Keeper::on_session(Result<Registry::Session> session) {
  is_joining_ = false;
  if (closed_) {  // This copy has left meanwhile.
    if (session) drop(session->close());
    return;
  }
  if (!session) return retry_soon();
  const LeaseId lease = session->lease();
  session_.emplace(*std::move(session));
  {
    std::lock_guard lock(mutex_);
    self_ = lease;
  }
  registry_->lease_loss(lease).then([weak = weak_from_this(), lease](const Result<LeaseLoss>&) {
    auto self = weak.lock();
    if (!self || self->is_over_) return;
    self->lose(lease);
    self->soon([] {});
  });
  for (auto& [kind, offer] : offers_) offer.is_stale = true;
  soon([] {});
}

// Gives up the membership: from now on others may start the pieces that run here.
void Keeper::lose(LeaseId lease) {
  if (!lease || lease != self_) return;
  {
    std::lock_guard lock(mutex_);
    self_ = {};
  }
  logger_.warning("lost its lease, and so its pieces", "lease", lease);
  lost_.push_back({*std::exchange(session_, std::nullopt), host_.now() + options_.ttl});
  stop_all(StopReason::lost);
}

void Keeper::end_lost_leases(Time now) {
  std::erase_if(lost_, [&](Lost& lost) {
    const LeaseId lease = lost.session.lease();
    const bool is_in_use = std::any_of(offers_.begin(), offers_.end(), [lease](const auto& one) {
      return one.second.holder.has(lease);
    });
    if (is_in_use && now < lost.until) return false;
    drop(lost.session.close());
    return true;
  });
}

Op<void> Keeper::leave(const CallOptions& options) {
  Promise<void> promise(host_.delivery());
  auto op = promise.op();
  const std::uint64_t number = ++departures_begun_;
  soon([this, number, options = options, promise = std::move(promise)]() mutable {
    if (!extension_) return begin_to_leave(number, std::move(promise), options);
    const Duration time = options.timeout > Duration() ? options.timeout : leave_timeout;
    extension_->leave(time / 2).then([self = shared_from_this(), number, options = options,
                                      until = host_.now() + time,
                                      promise = std::move(promise)](const Result<void>&) mutable {
      options.timeout = std::max(until - self->host_.now(), Duration(1));
      self->soon([raw = self.get(), number, options, promise = std::move(promise)]() mutable {
        raw->begin_to_leave(number, std::move(promise), options);
      });
    });
  });
  return op;
}

void Keeper::begin_to_leave(std::uint64_t number, Promise<void> promise,
                            const CallOptions& options) {
  if (closed_) return promise.complete(Result<void>());
  is_leaving_ = true;
  const Duration patience = options.timeout > Duration::zero() ? options.timeout : leave_timeout;
  auto on_end = [weak = weak_from_this(), number](Errc why) {
    auto self = weak.lock();
    if (self && !self->is_over_) self->give_up_leaving(number, why);
  };
  departures_.emplace(number,
                      Departure{std::move(promise), std::make_unique<registry::Deadline>(
                                                        host_, patience, options.cancel, on_end)});
}

void Keeper::give_up_leaving(std::uint64_t number, Errc why) {
  auto found = departures_.find(number);
  if (found == departures_.end()) return;
  Promise<void> promise = std::move(found->second.promise);
  departures_.erase(found);
  has_given_up_ = true;
  stop_all(StopReason::leaving);
  promise.complete(Error{
      why, "others had no room for what runs here or an older version, or it did not stop in time",
      Outcome::maybe});
  soon([] {});
}

// Returns true if a table assigns a piece to this copy.
bool Keeper::is_named() const {
  for (const auto& [name, kind] : view_.kinds()) {
    for (const Row& row : kind.table.rows) {
      if (row.owner == self_ || row.successor == self_) return true;
    }
  }
  return false;
}

void Keeper::look_at_departure() {
  if (!is_leaving_ || closed_ || has_pieces()) return;
  if (self_ && !has_given_up_) {
    const Member* me = view_.member(self_);
    const bool is_known = has_view_ && (!me || me->is_leaving);
    if (!is_known || own_writer_.is_busy || is_named()) return;
  }
  closed_ = Error{Errc::closed, "this copy has left"};
  {
    std::lock_guard lock(mutex_);
    self_ = {};
  }
  auto tell = [weak = weak_from_this()](const Result<Revision>&) {
    auto self = weak.lock();
    if (!self) return;
    for (auto& [number, departure] : std::exchange(self->departures_, {})) {
      departure.promise.complete(Result<void>());
    }
  };
  if (!session_) return tell(Revision());
  // If nobody responds, the lease expires by itself.
  session_->close({.timeout = options_.ttl}).then(std::move(tell));
  session_.reset();
}

// Time.

void Keeper::retry_soon() {
  retry_at_ = std::min(retry_at_, host_.now() + retry_pause);
  soon([] {});
}

void Keeper::arm() {
  Time next = std::min(retry_at_, follow_at_);
  for (const auto& [kind, offer] : offers_) next = std::min(next, offer.holder.deadline());
  for (const Lost& lost : lost_) next = std::min(next, lost.until);
  for (const Drain& drain : drains_) next = std::min(next, drain.until);
  const bool decides = self_ && view_.coordinator() == self_ && table_writer_.is_free(view_);
  if (decides) next = std::min(next, coordinator_.deadline());
  if (next >= armed_) return;
  armed_ = next;
  host_.post([alarm = alarm_, next] {
    if (*alarm) (*alarm)->set(next);
  });
}

}  // namespace cluster::work
