// The node thread: Asio's loop, and a queue of callbacks in front of it.
//
// The loop drains this separate queue, so that many posts from other threads cost one wake-up and
// no allocation in Asio. Work that blocks for a moment (a sync) runs when nothing else is due and
// queued messages have been sent.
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

  // Runs the callback when nothing else is due, in order, never inside the call. Node thread only.
  void post_late(Callback callback) { late_.push_back(std::move(callback)); }
  bool has_late() const { return !late_.empty(); }
  bool run_late();  // Runs one of them now; returns false if there is none.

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
    bool drain();     // Returns false if the queue was empty.
    bool is_empty();  // If true, the next post from another thread wakes the loop.
    void close();     // Node thread only.

   private:
    void take_pending();

    std::mutex mutex_;
    std::vector<Callback> pending_;  // Posted by other threads.
    std::atomic<bool> has_pending_ = false;
    std::vector<Callback> ready_;    // Node thread only. These run before `pending_`.
    std::vector<Callback> running_;  // Node thread only; kept to reuse its memory.
    asio::io_context* io_;           // None once closed.
    std::atomic<std::thread::id> id_;
  };

  void run();
  bool run_due();  // Returns false if more is due.

  asio::io_context io_{1};
  AlarmClock alarms_{io_};
  std::shared_ptr<Queue> queue_ = std::make_shared<Queue>(io_);
  std::deque<Callback> late_;
  Callback last_words_;
  std::thread thread_;
};

}  // namespace cluster::net
