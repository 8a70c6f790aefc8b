// The work queues of a runtime, and the pools that run them.
#pragma once

#include <memory>
#include <mutex>
#include <vector>

#include "cluster/runtime.hpp"
#include "runtime/net/threads/serial_queue.hpp"
#include "runtime/net/threads/stand_in.hpp"
#include "runtime/net/threads/worker_pool.hpp"

namespace cluster::net {

// Threads: any.
class WorkQueues {
 public:
  WorkQueues(const RuntimeOptions&, NodeLoop&);

  std::shared_ptr<SerialQueue> make(runtime::WorkKind);
  bool is_current() const;  // True in a callback of any queue.
  // Runs everything that is queued, and joins the threads. The loop must still run.
  void stop();

 private:
  std::vector<std::shared_ptr<SerialQueue>> all() const;

  const std::shared_ptr<WorkerPool> apply_;
  const std::shared_ptr<StandIn> stand_in_;  // Null if only one thread may call states.
  const std::shared_ptr<WorkerPool> background_;
  const std::shared_ptr<WorkerPool> waiting_;      // Has at most one thread for each queue.
  const std::shared_ptr<Executor> background_on_;  // The user's executor, or else `background_`.
  mutable std::mutex mutex_;
  std::vector<std::weak_ptr<SerialQueue>> queues_;  // Guarded.
};

}  // namespace cluster::net
