#include "runtime/net/threads/serial_queue.hpp"

#include <chrono>
#include <utility>

#include "runtime/net/threads/scope_exit.hpp"
#include "runtime/net/threads/worker_pool.hpp"

namespace cluster::net {
namespace {

// A queue that never runs empty lets other queues have its thread after this time.
constexpr auto queue_time_slice = std::chrono::milliseconds(5);

}  // namespace

void SerialQueue::add(Item item) {
  std::unique_lock lock(mutex_);
  if (!executor_) return;
  queue_.push_back(std::move(item));
  posted_ += 1;
  schedule(lock);
}

void SerialQueue::finish() {
  if (is_current()) return;
  const auto self = shared_from_this();
  std::unique_lock lock(mutex_);
  for (const std::uint64_t end = posted_; done_ < end;) {
    if (is_running()) {
      changed_.wait(lock);
    } else {
      run_next(lock);
    }
  }
  schedule(lock);
}

void SerialQueue::replace_thread() {
  const std::lock_guard lock(mutex_);
  if (!is_running() || enlarged_) return;
  enlarged_ = std::dynamic_pointer_cast<WorkerPool>(executor_);
  if (enlarged_) enlarged_->raise_limit();
}

void SerialQueue::close() {
  for (std::shared_ptr<Executor> released;; finish()) {
    const std::lock_guard lock(mutex_);
    if (done_ == posted_) return released.swap(executor_);
  }
}

bool SerialQueue::is_current() const {
  const std::lock_guard lock(mutex_);
  return runner_ == std::this_thread::get_id();
}

void SerialQueue::schedule(std::unique_lock<std::mutex>& lock) {
  if (is_scheduled_ || is_running() || queue_.empty()) return;
  is_scheduled_ = true;
  const bool waits = queue_.front().waits;
  Callback slice = [self = shared_from_this(), waits] { self->run_slice(waits); };
  const bool is_short = for_short_ && place_.is_inline();
  const auto executor = waits ? waiting_ : is_short ? for_short_ : executor_;
  lock.unlock();
  executor->execute(std::move(slice));
}

void SerialQueue::run_slice(bool waits) {
  const auto end = std::chrono::steady_clock::now() + queue_time_slice;
  std::unique_lock lock(mutex_);
  is_scheduled_ = false;
  if (is_running() || queue_.empty()) return;
  do {
    if (queue_.front().waits != waits) break;
    run_next(lock);
  } while (!queue_.empty() && std::chrono::steady_clock::now() < end);
  schedule(lock);
}

void SerialQueue::run_next(std::unique_lock<std::mutex>& lock) {
  const auto begin = std::chrono::steady_clock::now();
  // The embedding program's loop may catch an exception and continue.
  const AtScopeExit mark_done([&] {
    const auto time = std::chrono::steady_clock::now() - begin;
    lock.lock();
    place_.took(std::chrono::duration_cast<Duration>(time));
    if (enlarged_) std::exchange(enlarged_, nullptr)->lower_limit();
    runner_ = {};
    done_ += 1;
    changed_.notify_all();
  });
  Callback callback = std::move(queue_.front().callback);
  queue_.pop_front();
  runner_ = std::this_thread::get_id();
  lock.unlock();
  callback();
}

}  // namespace cluster::net
