// Runs callbacks one after another, in order, on a pool or on an executor of the embedding program.
// That executor may run many things at once, be busy, or have stopped.
#pragma once

#include <chrono>
#include <condition_variable>
#include <deque>
#include <memory>
#include <mutex>
#include <thread>
#include <utility>

#include "cluster/op.hpp"
#include "runtime/net/threads/group_place.hpp"
#include "runtime/work_queue.hpp"

namespace cluster::net {

class WorkerPool;

class SerialQueue final : public runtime::WorkQueue,
                          public std::enable_shared_from_this<SerialQueue> {
 public:
  explicit SerialQueue(std::shared_ptr<Executor> executor,
                       std::shared_ptr<Executor> waiting = nullptr,
                       std::shared_ptr<Executor> for_short = nullptr)
      : waiting_(std::move(waiting)),
        for_short_(std::move(for_short)),
        executor_(std::move(executor)) {}

  void post(Callback callback) override { add({std::move(callback), false}); }
  void post_waiting(Callback callback) override { add({std::move(callback), can_wait()}); }
  bool can_wait() const override { return waiting_ != nullptr; }
  // Runs the callbacks that the executor has not started. Does nothing inside one of them.
  void finish() override;
  void replace_thread() override;
  // Finishes, releases the executor, and drops all later callbacks.
  void close();
  bool is_current() const;  // True inside a callback.

 private:
  struct Item {
    Callback callback;
    bool waits;
  };

  void add(Item);
  void schedule(std::unique_lock<std::mutex>&);
  void run_slice(bool waits);
  void run_next(std::unique_lock<std::mutex>&);
  bool is_running() const { return runner_ != std::thread::id(); }

  const std::shared_ptr<Executor> waiting_;    // Runs the callbacks of `post_waiting`.
  const std::shared_ptr<Executor> for_short_;  // Is used while all callbacks have been short.
  mutable std::mutex mutex_;                   // Guards the rest.
  std::shared_ptr<Executor> executor_;         // Null once closed.
  std::condition_variable changed_;
  std::deque<Item> queue_;
  std::uint64_t posted_ = 0;
  std::uint64_t done_ = 0;
  std::thread::id runner_;
  GroupPlace place_{std::chrono::microseconds(250)};
  std::shared_ptr<WorkerPool> enlarged_;  // Has a thread more until the running callback returns.
  bool is_scheduled_ = false;  // `run_slice` was given to the executor and has not started.
};

}  // namespace cluster::net
