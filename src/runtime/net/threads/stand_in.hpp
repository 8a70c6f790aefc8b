// Lets the node thread make short calls of a user's state itself, which saves two switches between
// threads. While such calls are frequent, a second thread watches them. If one of them lasts, that
// thread runs the node's loop until the call returns, so the state cannot stall the protocol.
//
// The watching thread counts as one of the pool, which gets all other calls.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <thread>

#include "cluster/op.hpp"
#include "runtime/net/threads/node_loop.hpp"
#include "runtime/net/threads/worker_pool.hpp"

namespace cluster::net {

// Callbacks that it gets should be short. Any thread may call.
class StandIn final : public Executor {
 public:
  // The pool's limit must be at least 2. The loop must run until `stop`.
  StandIn(NodeLoop& loop, std::shared_ptr<WorkerPool> pool) : loop_(loop), pool_(std::move(pool)) {}

  void execute(Callback) override;
  bool is_current() const override { return pool_->is_current(); }

  void stop();  // Waits for a running call, and joins the watching thread.

 private:
  enum class Phase : std::uint8_t { unwatched, watched, calling, replaced };

  void run(Callback);
  bool begin_call();
  void end_call();
  void watch_if_frequent();
  void watch();

  NodeLoop& loop_;
  const std::shared_ptr<WorkerPool> pool_;
  bool is_recalled_ = false;  // For the thread that runs the loop.

  std::mutex mutex_;  // Guards the rest.
  std::condition_variable changed_;
  Phase phase_ = Phase::unwatched;
  bool is_stopping_ = false;
  std::uint64_t calls_ = 0;
  Time called_at_{};
  int frequent_calls_ = 0;
  std::thread watcher_;
};

}  // namespace cluster::net
