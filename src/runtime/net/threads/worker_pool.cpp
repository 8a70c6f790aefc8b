#include "runtime/net/threads/worker_pool.hpp"

#include <algorithm>
#include <cstdint>
#include <system_error>
#include <utility>

#include "base/check.hpp"
#include "runtime/net/threads/thread.hpp"

namespace cluster::net {

WorkerPool::WorkerPool(const char* name, std::size_t threads_max, Duration idle_max)
    : name_(name),
      idle_max_(idle_max),
      threads_max_(std::clamp<std::size_t>(threads_max, 1, SIZE_MAX / 2)) {}

void WorkerPool::execute(Callback callback) {
  std::unique_lock lock(mutex_);
  if (is_over_) return;
  queue_.push_back(std::move(callback));
  wake_one(lock);
}

bool WorkerPool::is_current() const {
  const std::lock_guard lock(mutex_);
  return std::any_of(slots_.begin(), slots_.end(), [](const Slot& slot) {
    return slot.thread.get_id() == std::this_thread::get_id();
  });
}

void WorkerPool::raise_limit() {
  std::unique_lock lock(mutex_);
  threads_max_ += 1;
  wake_one(lock);
}

void WorkerPool::lower_limit() {
  const std::lock_guard lock(mutex_);
  threads_max_ -= 1;
}

void WorkerPool::stop() {
  CLUSTER_CHECK(!is_current(), "a thread of the runtime does not join itself");
  std::unique_lock lock(mutex_);
  is_stopping_ = true;
  for (Slot* slot : idle_) slot->wake.notify_one();
  thread_ended_.wait(lock, [this] { return ended_.size() == slots_.size(); });
  is_over_ = true;
  for (Slot& slot : slots_) {
    if (slot.thread.joinable()) slot.thread.join();
  }
}

// Releases the lock. The woken thread wakes the next, so a burst costs its poster one wake-up.
void WorkerPool::wake_one(std::unique_lock<std::mutex>& lock) {
  if (is_waking_ || queue_.empty()) return lock.unlock();
  if (idle_.empty()) {
    start_one();
    return lock.unlock();
  }
  Slot& slot = *idle_.back();
  idle_.pop_back();
  is_waking_ = slot.is_woken = true;
  lock.unlock();
  slot.wake.notify_one();
}

void WorkerPool::start_one() {
  const std::size_t running = slots_.size() - ended_.size();
  if (running >= threads_max_) return;
  if (ended_.empty()) ended_.push_back(&slots_.emplace_back());
  Slot& slot = *ended_.back();
  if (slot.thread.joinable()) slot.thread.join();
  try {
    slot.thread = start_thread(name_, [this, &slot] { run(slot); });
  } catch (const std::system_error& refusal) {
    CLUSTER_CHECK(running > 0, "the system has a thread for a worker (ulimit -u)", refusal.what());
    return;
  }
  ended_.pop_back();
  is_waking_ = true;
}

void WorkerPool::run(Slot& slot) {
  std::unique_lock lock(mutex_);
  do {
    is_waking_ = false;
    while (!queue_.empty() && !has_surplus()) {
      Callback callback = std::move(queue_.front());
      queue_.pop_front();
      wake_one(lock);
      callback();
      callback = {};  // Destroys what the callback holds outside the lock.
      lock.lock();
    }
  } while (!has_surplus() && wait_for_work(slot, lock));
  ended_.push_back(&slot);
  thread_ended_.notify_all();
  // A surplus thread may have been woken for work that an idle one must now take.
  if (!idle_.empty()) wake_one(lock);
}

bool WorkerPool::wait_for_work(Slot& slot, std::unique_lock<std::mutex>& lock) {
  idle_.push_back(&slot);
  slot.wake.wait_for(lock, idle_max_, [&] { return slot.is_woken || is_stopping_; });
  if (std::exchange(slot.is_woken, false)) return true;
  std::erase(idle_, &slot);
  return false;
}

}  // namespace cluster::net
