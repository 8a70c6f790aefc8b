// Threads that start on demand and end when idle. A callback that blocks delays no other, as long
// as the limit allows another thread.
#pragma once

#include <condition_variable>
#include <deque>
#include <list>
#include <mutex>
#include <thread>
#include <vector>

#include "cluster/op.hpp"

namespace cluster::net {

// Callbacks start in order and run in parallel. Those that come after `stop` are dropped.
class WorkerPool final : public Executor {
 public:
  WorkerPool(const char* name, std::size_t threads_max,
             Duration idle_max = std::chrono::seconds(10));
  ~WorkerPool() override { stop(); }

  void execute(Callback) override;
  bool is_current() const override;

  // Allow one thread more, and take that back.
  void raise_limit();
  void lower_limit();

  // Runs the queue, and what that adds to it, and joins the threads. Must not be called on them.
  void stop();

 private:
  struct Slot {
    std::thread thread;
    std::condition_variable wake;
    bool is_woken = false;
  };

  void wake_one(std::unique_lock<std::mutex>&);
  void start_one();
  bool has_surplus() const { return slots_.size() - ended_.size() > threads_max_; }
  void run(Slot&);
  bool wait_for_work(Slot&, std::unique_lock<std::mutex>&);

  const char* const name_;
  const Duration idle_max_;
  mutable std::mutex mutex_;  // Guards the rest.
  std::size_t threads_max_;
  std::condition_variable thread_ended_;
  std::deque<Callback> queue_;
  std::list<Slot> slots_;
  std::vector<Slot*> idle_;   // The last one is woken first, so that surplus threads can end.
  std::vector<Slot*> ended_;  // Their threads are joined when the slot is reused.
  bool is_waking_ = false;    // A thread is on its way to the queue.
  bool is_stopping_ = false;
  bool is_over_ = false;
};

}  // namespace cluster::net
