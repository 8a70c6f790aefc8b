// Runs continuations on an executor that the embedding program provides. After `finish`, nothing of
// the runtime is left on it.
#pragma once

#include <atomic>
#include <condition_variable>
#include <deque>
#include <memory>
#include <mutex>
#include <thread>

#include "cluster/op.hpp"

namespace cluster::net {

class LentDelivery final : public Executor, public std::enable_shared_from_this<LentDelivery> {
 public:
  // An executor that starts no waiting callback for this long is considered stopped.
  static constexpr Duration stall_max = std::chrono::seconds(2);
  // The limit if its last thread is another one that still lives, and so may only be busy.
  static constexpr Duration busy_max = std::chrono::seconds(30);

  // `host` is kept during each callback, which may destroy the runtime.
  LentDelivery(std::shared_ptr<Executor> executor, std::weak_ptr<void> host)
      : executor_(std::move(executor)), host_(std::move(host)) {}

  void execute(Callback) override;
  bool is_current() const override;

  // Returns once all callbacks given so far have run. It runs them itself on the executor's own
  // thread, or if the executor has stopped, because nobody else can.
  void flush();
  // Flushes until nothing is left. Later callbacks belong to the user and go directly to the
  // executor.
  void finish();

 private:
  void on_turn();
  void run_next(std::unique_lock<std::mutex>&);
  void wait_for_executor(std::unique_lock<std::mutex>&, std::uint64_t end);
  bool has_stopped() const;
  bool may_be_busy() const;

  const std::shared_ptr<Executor> executor_;
  const std::weak_ptr<void> host_;
  std::atomic<std::thread::id> substitute_;  // Runs the callbacks in place of the executor.
  std::mutex mutex_;                         // Guards the rest.
  std::condition_variable changed_;
  std::deque<Callback> queue_;
  std::uint64_t started_ = 0;
  std::uint64_t done_ = 0;
  int last_thread_ = 0;  // The system's id of the thread of the last turn.
  bool is_stalled_ = false;
  bool is_over_ = false;
};

}  // namespace cluster::net
