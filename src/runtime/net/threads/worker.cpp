#include "runtime/net/threads/worker.hpp"

#include <future>
#include <utility>

#include "base/check.hpp"
#include "runtime/net/threads/node_loop.hpp"
#include "runtime/net/threads/thread.hpp"

namespace cluster::net {

Worker::Worker(const char* name) {
  thread_ = start_thread(name, [this] { run(); });
  id_ = thread_.get_id();
}

Worker::Worker(const char* name, NodeLoop& loop) : loop_(&loop) {
  thread_ = start_thread(name, [this] { run(); });
  id_ = thread_.get_id();
}

Worker::~Worker() { stop(); }

void Worker::execute(Callback callback) {
  {
    std::lock_guard lock(mutex_);
    // A callback is dropped outside the lock, because destroying what it holds may call this
    // object.
    if (!is_over_) {
      queue_.push_back(std::move(callback));
      if (loop_ != nullptr && loop_->is_current()) {
        if (++portion_size_ == 1) loop_->post_after_portion([this] { wake_for_portion(); });
        return;
      }
      if (queue_.size() > 1) return;  // The thread is woken for the first callback.
    }
  }
  wake_.notify_one();
}

void Worker::wake_for_portion() {
  if (std::exchange(portion_size_, 0) > 1) loop_->hold();
  wake_.notify_one();
}

bool Worker::is_current() const { return id_.load() == std::this_thread::get_id(); }

void Worker::flush() {
  if (is_current()) return;
  std::promise<void> done;
  const auto ended = done.get_future();
  execute([done = std::move(done)]() mutable { done.set_value(); });
  ended.wait();
}

void Worker::stop() {
  if (!thread_.joinable()) return;
  CLUSTER_CHECK(!is_current(), "a thread of the runtime does not join itself");
  {
    std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  wake_.notify_one();
  thread_.join();
  id_ = std::thread::id{};  // The system may reuse the id for another thread.
}

void Worker::run() {
  std::vector<Callback> batch;
  for (;;) {
    {
      std::unique_lock lock(mutex_);
      wake_.wait(lock, [this] { return is_stopping_ || !queue_.empty(); });
      if (queue_.empty()) {
        is_over_ = true;
        return;
      }
      batch.swap(queue_);
    }
    for (auto& callback : batch) {
      callback();
      callback = {};  // Destroys what the callback holds before the next one runs.
    }
    batch.clear();
    if (loop_ != nullptr) loop_->release();
  }
}

}  // namespace cluster::net
