#include "runtime/net/threads/lent_delivery.hpp"

#include <sys/syscall.h>
#include <unistd.h>

#include <utility>

#include "cluster/runtime.hpp"
#include "runtime/net/threads/scope_exit.hpp"

namespace cluster::net {

void LentDelivery::execute(Callback callback) {
  {
    std::lock_guard lock(mutex_);
    if (!is_over_) queue_.push_back(std::exchange(callback, {}));
  }
  if (callback) return executor_->execute(std::move(callback));
  executor_->execute([weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->on_turn();
  });
}

bool LentDelivery::is_current() const {
  return substitute_.load() == std::this_thread::get_id() || executor_->is_current();
}

void LentDelivery::flush() {
  const bool is_own = is_current();
  std::unique_lock lock(mutex_);
  const std::uint64_t end = started_ + queue_.size();
  // On the executor's thread, a running callback may be the caller, so waiting would never end.
  if (!is_own) wait_for_executor(lock, end);
  substitute_ = std::this_thread::get_id();
  while (started_ < end) run_next(lock);
  substitute_ = std::thread::id();
  changed_.notify_all();
}

void LentDelivery::finish() {
  const bool is_own = is_current();
  for (;; flush()) {
    const std::lock_guard lock(mutex_);
    is_over_ = queue_.empty() && (is_own || done_ == started_);
    if (is_over_) return;
  }
}

void LentDelivery::on_turn() {
  const auto host = host_.lock();
  const int thread = ::gettid();
  std::unique_lock lock(mutex_);
  last_thread_ = thread;
  is_stalled_ = false;
  changed_.wait(lock, [this] {
    const std::thread::id other = substitute_;
    return other == std::thread::id() || other == std::this_thread::get_id();
  });
  if (!queue_.empty()) run_next(lock);
}

void LentDelivery::run_next(std::unique_lock<std::mutex>& lock) {
  const AtScopeExit mark_done([&] {
    lock.lock();
    done_ += 1;
    changed_.notify_all();
  });
  // What the callback holds is destroyed outside the lock, and before anybody considers it done.
  Callback next = std::move(queue_.front());
  queue_.pop_front();
  started_ += 1;
  lock.unlock();
  next();
}

// Counts short waits instead of reading the clock, so that a paused process is not a stall.
void LentDelivery::wait_for_executor(std::unique_lock<std::mutex>& lock, std::uint64_t end) {
  constexpr Duration step = std::chrono::milliseconds(20);
  for (Duration idle{}; done_ < end;) {
    lock.unlock();
    const bool is_stopped = has_stopped();
    lock.lock();
    const std::uint64_t before = done_;
    if (started_ == before && (is_stopped || is_stalled_)) return;
    changed_.wait_for(lock, step, [&] { return done_ != before || done_ >= end; });
    idle = started_ == before ? idle + step : Duration();
    is_stalled_ = idle >= (may_be_busy() ? busy_max : stall_max);
  }
}

bool LentDelivery::may_be_busy() const {
  // Signal 0 only checks that the thread exists.
  return last_thread_ != 0 && last_thread_ != ::gettid() &&
         ::syscall(SYS_tgkill, ::getpid(), last_thread_, 0) == 0;
}

bool LentDelivery::has_stopped() const {
  const auto* stoppable = dynamic_cast<const StoppableExecutor*>(executor_.get());
  return stoppable != nullptr && stoppable->is_stopped();
}

}  // namespace cluster::net
