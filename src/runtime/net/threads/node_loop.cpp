#include "runtime/net/threads/node_loop.hpp"

#include <utility>

#include "base/check.hpp"
#include "runtime/net/threads/thread.hpp"

namespace cluster::net {

NodeLoop::~NodeLoop() { CLUSTER_CHECK(!thread_.joinable(), "a loop is stopped before it ends"); }

void NodeLoop::start(const char* name) {
  thread_ = start_thread(name, [this] { run(); });
}

void NodeLoop::stop(Callback last_words) {
  CLUSTER_CHECK(!is_current(), "a thread of the runtime does not join itself");
  post([this, last_words = std::move(last_words)]() mutable {
    last_words_ = std::move(last_words);
    io_.stop();
  });
  thread_.join();
  queue_->set_thread({});  // The system may reuse the id for another thread.
}

void NodeLoop::run() {
  queue_->set_thread(std::this_thread::get_id());
  auto work = asio::make_work_guard(io_);
  while (!io_.stopped()) {
    bool is_all = run_due();
    if (run_late() || !is_all) continue;
    // Blocks until something happens. Each poll is a system call, so none is made while no callback
    // waits.
    while (queue_->is_empty() && !has_late() && io_.run_one() != 0) {
    }
  }
  // Groups that were accepted must still be written, as they would be on the disk thread.
  while (run_late()) {
  }
  last_words_();
  last_words_ = {};
  // Callbacks posted by `last_words` (mostly the completions of operations) still run. The limit is
  // for a callback that posts itself forever.
  for (int round = 0; round < 1000 && (queue_->drain() || run_late());) ++round;
  queue_->close();
}

// The work is limited, so that a flood of messages or posts can't delay groups forever. Most
// messages take microseconds, but thousands of agents that register at a new leader take longer.
bool NodeLoop::run_due() {
  constexpr int portions_max = 16;
  constexpr int handlers_max = 256;
  constexpr int handlers_between_looks = 16;
  constexpr Duration wait_max = std::chrono::milliseconds(10);
  const Time begin = steady_now();
  for (int portion = 0; portion < portions_max; ++portion) {
    int handlers = 0;
    while (handlers < handlers_max && io_.poll_one() != 0) {
      const bool looks = ++handlers % handlers_between_looks == 0;
      if (!looks || steady_now() - begin < wait_max) continue;
      queue_->drain();  // Otherwise a flood of messages could delay the posts forever.
      return false;
    }
    const bool was_idle = !queue_->drain() && handlers == 0;
    if (has_late() ? was_idle : queue_->is_empty()) return true;
    if (has_late() && steady_now() - begin >= wait_max) return false;
  }
  return false;
}

bool NodeLoop::run_late() {
  if (late_.empty()) return false;
  Callback callback = std::move(late_.front());
  late_.pop_front();
  callback();
  return true;
}

void NodeLoop::Queue::execute(Callback callback) {
  // The node thread needs neither the lock nor a wake-up: it checks this queue before it waits.
  if (is_current()) {
    if (io_ == nullptr) return;
    take_pending();
    return ready_.push_back(std::move(callback));
  }
  std::lock_guard lock(mutex_);
  if (io_ == nullptr) return;
  pending_.push_back(std::move(callback));
  if (pending_.size() > 1) return;
  has_pending_ = true;
  asio::post(*io_, [] {});
}

// Keeps the order between the posts of other threads and later ones of the node thread.
void NodeLoop::Queue::take_pending() {
  if (!has_pending_) return;
  std::lock_guard lock(mutex_);
  has_pending_ = false;
  if (ready_.empty()) return ready_.swap(pending_);
  for (Callback& callback : pending_) ready_.push_back(std::move(callback));
  pending_.clear();
}

bool NodeLoop::Queue::is_empty() { return ready_.empty() && !has_pending_; }

bool NodeLoop::Queue::drain() {
  take_pending();
  running_.swap(ready_);
  bool was_empty = running_.empty();
  for (auto& callback : running_) {
    callback();
    callback = {};  // Destroys what the callback holds before the next one runs.
  }
  running_.clear();
  return !was_empty;
}

void NodeLoop::Queue::close() {
  const std::vector<Callback> dropped_ready = std::exchange(ready_, {});
  std::vector<Callback> dropped;
  std::lock_guard lock(mutex_);
  io_ = nullptr;
  dropped.swap(pending_);
}

}  // namespace cluster::net
