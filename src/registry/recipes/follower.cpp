#include "registry/recipes/follower.hpp"

#include <utility>

#include "registry/common/transient.hpp"
#include "registry/key_registry_core.hpp"

namespace cluster::registry {
namespace {

constexpr Duration follow_retry_pause = std::chrono::milliseconds(50);

bool may_follow_again(const Error& error) {
  return is_transient(error) || error.code == Errc::overloaded || error.code == Errc::truncated;
}

}  // namespace

Follower::Follower(Registry& registry, KeyRange range, std::string space, OnNews on_news)
    : registry_(RegistryAccess::alias(registry)),
      host_(RegistryAccess::host(registry)),
      range_(std::move(range)),
      space_(std::move(space)),
      on_news_(std::move(on_news)) {}

void Follower::end() {
  std::lock_guard lock(mutex_);
  is_over_ = true;
  watch_.reset();
}

bool Follower::is_over() const {
  std::lock_guard lock(mutex_);
  return is_over_;
}

// Reads the whole range at one revision, in parts.
void Follower::read(const KeyRange& range, Revision at) {
  auto part = registry_->range(range, {.at = at, .bytes_max = 4 << 20}, {.space = space_});
  std::move(part).then([self = shared_from_this(), range](Result<RangeResult> found) {
    self->on_read(range, std::move(found));
  });
}

void Follower::on_read(const KeyRange& range, Result<RangeResult> found) {
  if (is_over()) return;
  if (!found && may_follow_again(found.error()) && !hurries_) return read_again_later();
  if (!found) {
    coming_ = {};
    return on_news_(std::move(found).error());
  }
  for (KeyValue& one : found->keys) {
    coming_.events.push_back({.kind = KeyEvent::Kind::put, .now = std::move(one), .before = {}});
  }
  if (found->has_more) {
    return read(range.after(coming_.events.back().now.key), found->revision);
  }
  hurries_ = false;
  coming_.is_whole = true;
  coming_.upto = found->revision;
  on_news_(std::exchange(coming_, News()));
  watch(found->revision.next());
}

void Follower::read_again_later() {
  coming_ = {};
  pause_.emplace(host_, follow_retry_pause, std::stop_token(), [weak = weak_from_this()](Errc) {
    auto self = weak.lock();
    if (self && !self->is_over()) self->read(self->range_, Revision());
  });
}

void Follower::watch(Revision from) {
  auto watch = registry_->watch(range_, {.from = from, .wants_progress = true}, {.space = space_});
  if (!watch) return on_news_(std::move(watch).error());
  {
    std::lock_guard lock(mutex_);
    if (is_over_) return;
    watch_.emplace(*std::move(watch));
  }
  next();
}

void Follower::next() {
  std::unique_lock lock(mutex_);
  if (is_over_) return;
  auto op = watch_->next();
  lock.unlock();
  std::move(op).then(
      [self = shared_from_this()](Result<WatchBatch> batch) { self->on_batch(std::move(batch)); });
}

void Follower::on_batch(Result<WatchBatch> batch) {
  if (batch) {
    if (is_over()) return;
    on_news_(News{.events = std::move(batch->events), .upto = batch->upto});
    return next();
  }
  std::optional<WatchEnd> end;
  {
    std::lock_guard lock(mutex_);
    if (is_over_) return;
    end = watch_->ended();
    watch_.reset();
  }
  if (end && end->error.code == Errc::overloaded) return watch(end->resume_from);
  if (end && may_follow_again(end->error)) return read_again_later();
  on_news_(std::move(batch).error());
}

}  // namespace cluster::registry
