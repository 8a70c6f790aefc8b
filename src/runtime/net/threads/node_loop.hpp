// The node thread: Asio's loop, and a queue of callbacks in front of it.
//
// The loop drains this separate queue, so that many posts from other threads cost one wake-up and
// no allocation in Asio. A turn polls the descriptors once, and runs their handlers and the posts.
// Work that blocks for a moment (a sync) follows when queued messages have been sent.
#pragma once

#include <atomic>
#include <deque>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include "cluster/op.hpp"
#include "runtime/net/asio.hpp"
#include "runtime/net/threads/alarm.hpp"

namespace cluster::net {

class NodeLoop {
 public:
  NodeLoop() = default;
  ~NodeLoop();
  NodeLoop(const NodeLoop&) = delete;
  NodeLoop& operator=(const NodeLoop&) = delete;

  // `name` is the name of the thread.
  void start(const char* name = "cluster-node");

  // Runs everything posted so far, then `last_words`, and then ends the thread. Waiting descriptors
  // and timers are dropped. Must not be called on the node thread.
  void stop(Callback last_words);

  // Runs the callback on the node thread, in order, never inside the call. Any thread may call.
  // Callbacks are dropped once the loop has stopped.
  void post(Callback callback) { queue_->execute(std::move(callback)); }
  bool is_current() const { return queue_->is_current(); }

  // Between `hold` and `release`, callbacks of `post_held` wait, unless `post` is called. The loop
  // itself releases them after about a millisecond. Only the node thread may call `hold`.
  void hold();
  void post_held(Callback callback) { queue_->add(std::move(callback), true); }
  void release() { queue_->release(); }

  // Runs the callback after the present portion of handlers or posts, so that it can do the work of
  // all of them at once. Node thread only.
  void post_after_portion(Callback callback) { after_portion_.push_back(std::move(callback)); }

  // Runs the callback when nothing else is due, in order, never inside the call. Node thread only.
  void post_late(Callback callback) { late_.push_back(std::move(callback)); }
  bool has_late() const { return !late_.empty(); }
  bool run_late();  // Runs one of them now; returns false if there is none.

  // Runs one callback at the end of the turn. Only such a callback may `leave`. Node thread only.
  void post_last(Callback callback) { last_ = std::move(callback); }
  bool has_last() const { return static_cast<bool>(last_); }
  // The calling thread stops or begins to be the node thread. Callers must synchronize a change.
  void leave() { queue_->set_thread({}); }
  void enter() { queue_->set_thread(std::this_thread::get_id()); }
  void turn();  // Waits until something is due, and does it.

  // Runs continuations on the node thread. The executor may outlive the loop.
  std::shared_ptr<Executor> executor() const { return queue_; }

  asio::io_context& io() { return io_; }
  AlarmClock& alarms() { return alarms_; }

 private:
  class Queue final : public Executor {
   public:
    explicit Queue(asio::io_context& io) : io_(&io) {}

    void execute(Callback) override;
    bool is_current() const override { return id_.load() == std::this_thread::get_id(); }

    void set_thread(std::thread::id id) { id_ = id; }
    void add(Callback, bool may_wait);  // For other threads.
    void hold() { is_held_ = true; }
    bool is_held() const { return is_held_; }
    void release();

    // The rest is for the node thread.
    void drain();
    bool is_empty() const { return ready_.empty() && !has_pending_; }
    // While this is set, a post from another thread wakes the loop.
    void set_sleeping(bool is_sleeping) { is_sleeping_ = is_sleeping; }
    void close();

   private:
    void take_pending();
    void announce(std::unique_lock<std::mutex>&);

    std::mutex mutex_;
    std::mutex wake_mutex_;                  // Changing `io_` needs both.
    std::vector<Callback> pending_;          // Posted by other threads.
    std::atomic<bool> has_pending_ = false;  // False while all of them are held.
    std::atomic<bool> is_held_ = false;
    std::atomic<bool> is_sleeping_ = false;
    std::vector<Callback> ready_;    // Node thread only. These run before `pending_`.
    std::vector<Callback> running_;  // Node thread only; kept to reuse its memory.
    asio::io_context* io_;           // None once closed.
    std::atomic<std::thread::id> id_;
  };

  void run();
  bool is_idle() const;
  void wait();
  void run_handlers();
  void run_posts();
  void end_portion();
  bool run_last();

  asio::io_context io_{1};
  AlarmClock alarms_{io_};
  std::shared_ptr<Queue> queue_ = std::make_shared<Queue>(io_);
  std::deque<Callback> late_;
  std::vector<Callback> after_portion_;
  Callback last_;
  Time held_until_{};
  Callback last_words_;
  std::thread thread_;
};

}  // namespace cluster::net
