// The periodic work of a registry: it renews its leases and, as the leader, ends expired leases and
// removes old history.
#include <algorithm>

#include "registry/key_registry_core.hpp"

namespace cluster {

using registry::KeyAnswer;
using registry::KeyCommandBody;

namespace {

constexpr Duration garbage_interval = std::chrono::milliseconds(100);

// Reports the result of a renewal.
class Renewal final : public registry::Waiter {
 public:
  using OnRenewed = std::function<void(const std::vector<LeaseId>& renewed)>;
  Renewal(std::vector<LeaseId> leases, OnRenewed on_renewed)
      : leases_(std::move(leases)), on_renewed_(std::move(on_renewed)) {}
  void answer(Result<KeyAnswer> answer) override {
    if (!answer) return;  // The next renewal follows soon.
    for (LeaseId ended : answer->ended) std::erase(leases_, ended);
    on_renewed_(leases_);
  }

 private:
  std::vector<LeaseId> leases_;
  OnRenewed on_renewed_;
};

}  // namespace

void Registry::Core::on_leadership(const Leadership& leadership) {
  std::lock_guard lock(mutex);
  if (leadership.is_self && (!is_leading_ || leadership.term != term_)) {
    timer_.begin(host.now(), state);
    ages_.clear();
  } else if (!leadership.is_self) {
    timer_.end();
  }
  is_leading_ = leadership.is_self;
  has_leader_ = static_cast<bool>(leadership.leader);
  term_ = leadership.term;
  arm();
}

// Ends all calls when the replica has stopped permanently, because it applies nothing more.
void Registry::Core::on_health(const Health& health) {
  if (health.is_live) return;
  News news;
  {
    std::lock_guard lock(mutex);
    if (stopped) return;
    logger.error("stopped", "why", health.reason);
    end_all(Error{Errc::storage, "this member: " + health.reason, Outcome::maybe}, news);
  }
  news.tell();
}

// Leases that this registry renews.

void Registry::Core::keep(LeaseId lease, Duration ttl, Time sent_at) {
  std::lock_guard lock(mutex);
  if (stopped) return;
  kept_.keep(host.now(), lease, ttl, sent_at);
  arm();
}

Time Registry::Core::sure_until(LeaseId lease) const {
  const std::lock_guard lock(mutex);
  return kept_.sure_until(lease);
}

void Registry::Core::keep_no_longer(LeaseId lease) {
  News news;
  {
    std::lock_guard lock(mutex);
    kept_.drop(lease, false, news.losses);
  }
  news.tell();
}

Op<LeaseLoss> Registry::Core::lease_loss(LeaseId lease) {
  if (host.is_forked()) return Op<LeaseLoss>::ready(runtime::forked_error());
  Promise<LeaseLoss> promise(host.delivery());
  auto op = promise.op();
  std::lock_guard lock(mutex);
  if (!kept_.tell_loss(lease, promise)) {
    return Op<LeaseLoss>::ready(stopped.value_or(registry::not_kept()));
  }
  arm();
  return op;
}

void Registry::Core::lose_ended_leases(const KeyCommandBody& body, News& news) {
  auto look = [&](LeaseId lease) {
    if (!state.find_lease(lease)) kept_.drop(lease, true, news.losses);
  };
  if (const auto* renewed = std::get_if<registry::KeepAlive>(&body)) {
    for (LeaseId lease : renewed->leases) look(lease);
  } else if (const auto* revoked = std::get_if<registry::RevokeLease>(&body)) {
    look(revoked->lease);
  } else if (const auto* expired = std::get_if<registry::ExpireLease>(&body)) {
    look(expired->lease);
  }
}

void Registry::Core::renew(std::vector<LeaseId> leases, Time now) {
  if (leases.empty()) return;
  auto on_renewed = [weak = weak_from_this(), now](const std::vector<LeaseId>& renewed) {
    if (auto core = weak.lock()) core->on_renewed(renewed, now);
  };
  auto waiter = std::make_unique<Renewal>(leases, std::move(on_renewed));
  submit({.body = registry::KeepAlive{std::move(leases)}}, {}, std::move(waiter));
}

void Registry::Core::on_renewed(const std::vector<LeaseId>& renewed, Time sent_at) {
  std::lock_guard lock(mutex);
  kept_.on_renewed(renewed, sent_at);
}

Time Registry::Core::next_wake() const {
  Time next = std::min({timer_.deadline(), kept_.deadline(), next_look_});
  if (is_leading_ && state.has_garbage()) next = std::min(next, host.now() + garbage_interval);
  if (is_leading_ && state.history_policy().age > Duration::zero()) {
    next = std::min(next, host.now() + state.history_policy().age / 10);
  }
  if (hub_.size() > 0) next = std::min(next, std::max(next_progress_, host.now()));
  return next;
}

// Called with the mutex held. Only the node thread uses the alarm itself.
void Registry::Core::arm() {
  const Time next = next_wake();
  if (next >= armed_) return;
  armed_ = next;
  host.post([weak = weak_from_this(), next] {
    auto core = weak.lock();
    if (core && core->alarm_) core->alarm_->set(next);
  });
}

void Registry::Core::note_age(Time now, std::vector<KeyCommandBody>& due) {
  const Duration age = state.history_policy().age;
  if (age <= Duration::zero()) return ages_.clear();
  ages_.emplace_back(now, state.revision());
  while (ages_.size() > 1 && ages_[1].first <= now - age) ages_.pop_front();
  if (ages_.front().first <= now - age && ages_.front().second > state.compacted()) {
    due.emplace_back(registry::Compact{ages_.front().second});
  }
}

std::vector<KeyCommandBody> Registry::Core::due(Time now) {
  std::vector<KeyCommandBody> due;
  for (const registry::ExpireLease& one : timer_.expired(now, state)) due.emplace_back(one);
  if (is_leading_) {
    note_age(now, due);
    // Any command removes some more of the old history.
    if (state.has_garbage()) due.emplace_back(registry::Compact{state.compacted()});
  }
  if (now >= next_progress_) {
    hub_.tell_progress(state);
    next_progress_ = now + options.progress_interval;
  }
  return due;
}

void Registry::Core::wake() {
  std::vector<KeyCommandBody> commands;
  std::vector<Proposal> retries;
  std::vector<LeaseId> leases;
  Time now;
  News news;
  {
    std::lock_guard lock(mutex);
    if (stopped) return;
    armed_ = time_never;
    now = host.now();
    commands = due(now);
    leases = kept_.due(now).leases;
    kept_.lose_overdue(now, news.losses);
    retries = look_after_calls(now, news);
    pump_watches(news);
    arm();
  }
  propose(std::move(commands));
  renew(std::move(leases), now);
  for (Proposal& retry : retries) append(std::move(retry));
  news.tell();
}

}  // namespace cluster
