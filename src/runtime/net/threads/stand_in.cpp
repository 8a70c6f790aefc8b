#include "runtime/net/threads/stand_in.hpp"

#include <chrono>
#include <system_error>
#include <utility>

#include "runtime/net/threads/thread.hpp"

namespace cluster::net {
namespace {

// A call is noticed after one or two of these.
constexpr auto watch_interval = std::chrono::milliseconds(2);
constexpr int idle_watches_max = 25;
// Watching is cheaper than switching only if calls follow each other within its interval.
constexpr int frequent_calls_min = 16;

}  // namespace

// One call waits for the node thread at most. Further logs use the pool, in parallel.
void StandIn::execute(Callback call) {
  if (!loop_.is_current() || loop_.has_last()) return pool_->execute(std::move(call));
  std::unique_lock lock(mutex_);
  watch_if_frequent();
  const bool is_watched = phase_ == Phase::watched;
  lock.unlock();
  if (!is_watched) return pool_->execute(std::move(call));
  loop_.post_last([this, call = std::move(call)]() mutable { run(std::move(call)); });
}

void StandIn::stop() {
  std::unique_lock lock(mutex_);
  is_stopping_ = true;
  changed_.notify_all();
  lock.unlock();
  if (watcher_.joinable()) watcher_.join();
}

void StandIn::run(Callback call) {
  if (!begin_call()) return pool_->execute(std::move(call));
  call();
  call = {};
  end_call();
}

bool StandIn::begin_call() {
  const std::lock_guard lock(mutex_);
  if (phase_ != Phase::watched) return false;
  phase_ = Phase::calling;
  calls_ += 1;
  loop_.leave();
  return true;
}

void StandIn::end_call() {
  std::unique_lock lock(mutex_);
  if (phase_ == Phase::calling) {
    phase_ = Phase::watched;
  } else {
    loop_.post([this] { is_recalled_ = true; });
    changed_.wait(lock, [this] { return phase_ == Phase::unwatched; });
  }
  loop_.enter();
}

void StandIn::watch_if_frequent() {
  if (phase_ != Phase::unwatched || is_stopping_) return;
  const Time now = steady_now();
  const bool is_frequent = now - std::exchange(called_at_, now) < watch_interval;
  frequent_calls_ = is_frequent ? frequent_calls_ + 1 : 0;
  if (frequent_calls_ < frequent_calls_min) return;
  frequent_calls_ = 0;
  if (watcher_.joinable()) watcher_.join();
  try {
    watcher_ = start_thread("cluster-watch", [this] { watch(); });
  } catch (const std::system_error&) {
    return;  // The pool keeps making the calls.
  }
  pool_->lower_limit();
  phase_ = Phase::watched;
}

void StandIn::watch() {
  std::unique_lock lock(mutex_);
  for (int idle = 0; phase_ == Phase::calling || (idle < idle_watches_max && !is_stopping_);) {
    const std::uint64_t before = calls_;
    const bool is_timeout = changed_.wait_for(lock, watch_interval) == std::cv_status::timeout;
    idle = calls_ == before ? idle + 1 : 0;
    if (!is_timeout || calls_ != before || phase_ != Phase::calling) continue;
    phase_ = Phase::replaced;
    lock.unlock();
    loop_.enter();
    while (!std::exchange(is_recalled_, false)) loop_.turn();
    loop_.leave();
    lock.lock();
    break;
  }
  pool_->raise_limit();
  phase_ = Phase::unwatched;
  changed_.notify_all();
}

}  // namespace cluster::net
