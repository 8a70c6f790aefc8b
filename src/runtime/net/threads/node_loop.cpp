#include "runtime/net/threads/node_loop.hpp"

#include <chrono>
#include <utility>

#include "base/check.hpp"
#include "runtime/net/threads/thread.hpp"

namespace cluster::net {
namespace {

constexpr auto hold_max = std::chrono::milliseconds(1);  // The shortest timeout of epoll.

}  // namespace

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

void NodeLoop::hold() {
  held_until_ = steady_now() + hold_max;
  queue_->hold();
}

void NodeLoop::run() {
  enter();
  auto work = asio::make_work_guard(io_);
  while (!io_.stopped()) turn();
  // Groups that were accepted must still be written, as they would be on the disk thread.
  while (run_late()) {
  }
  last_words_();
  last_words_ = {};
  // Callbacks posted by `last_words` (mostly the completions of operations) still run. The limit is
  // for a callback that posts itself forever.
  release();
  for (int round = 0; round < 1000 && !is_idle(); ++round) {
    run_posts();
    run_late();
    run_last();
  }
  queue_->close();
}

void NodeLoop::turn() {
  if (queue_->is_held() && steady_now() >= held_until_) release();
  if (is_idle()) {
    wait();
    if (is_idle()) return;
  }
  run_handlers();
  run_posts();
  if (run_late()) run_posts();
  if (run_last()) run_posts();
}

bool NodeLoop::is_idle() const {
  return queue_->is_empty() && !has_late() && !has_last() && after_portion_.empty();
}

void NodeLoop::wait() {
  queue_->set_sleeping(true);
  if (queue_->is_empty()) queue_->is_held() ? io_.run_one_for(hold_max) : io_.run_one();
  queue_->set_sleeping(false);
}

// The work is limited, so that a flood of messages can't delay posts and groups forever. Most
// messages take microseconds, but thousands of agents that register at a new leader take longer.
void NodeLoop::run_handlers() {
  constexpr int handlers_max = 256;
  constexpr int handlers_between_looks = 16;
  constexpr Duration time_max = std::chrono::milliseconds(10);
  const Time begin = steady_now();
  for (int handlers = 1; handlers <= handlers_max && io_.poll_one() != 0; ++handlers) {
    if (handlers % handlers_between_looks == 0 && steady_now() - begin >= time_max) break;
  }
  end_portion();
}

// Posts of posts need no poll before them, unless they take long.
void NodeLoop::run_posts() {
  constexpr Duration time_max = std::chrono::microseconds(200);
  const Time begin = steady_now();
  do {
    queue_->drain();
    end_portion();
  } while (!queue_->is_empty() && steady_now() - begin < time_max);
}

void NodeLoop::end_portion() {
  // A callback may add another.
  for (std::size_t next = 0; next < after_portion_.size(); ++next)
    std::exchange(after_portion_[next], {})();
  after_portion_.clear();
}

bool NodeLoop::run_last() {
  if (!has_last()) return false;
  std::exchange(last_, {})();
  return true;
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
  add(std::move(callback), false);
}

void NodeLoop::Queue::add(Callback callback, bool may_wait) {
  std::unique_lock lock(mutex_);
  if (io_ == nullptr) return;
  pending_.push_back(std::move(callback));
  if (!may_wait || !is_held_) announce(lock);
}

void NodeLoop::Queue::release() {
  if (!is_held_) return;
  std::unique_lock lock(mutex_);
  is_held_ = false;
  if (!pending_.empty()) announce(lock);
}

// The woken thread needs the lock first, so it must be free by then.
void NodeLoop::Queue::announce(std::unique_lock<std::mutex>& lock) {
  if (has_pending_.exchange(true) || !is_sleeping_) return;
  const std::lock_guard waking(wake_mutex_);
  lock.unlock();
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

void NodeLoop::Queue::drain() {
  take_pending();
  running_.swap(ready_);
  for (auto& callback : running_) {
    callback();
    callback = {};  // Destroys what the callback holds before the next one runs.
  }
  running_.clear();
}

void NodeLoop::Queue::close() {
  const std::vector<Callback> dropped_ready = std::exchange(ready_, {});
  std::vector<Callback> dropped;
  const std::scoped_lock lock(mutex_, wake_mutex_);
  io_ = nullptr;
  dropped.swap(pending_);
}

}  // namespace cluster::net
