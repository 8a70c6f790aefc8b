// A sequence of callbacks that may block, such as the calls of one log's state.
#pragma once

#include <cstdint>
#include <utility>

#include "cluster/op.hpp"

namespace cluster::runtime {

enum class WorkKind : std::uint8_t {
  apply,       // Callers wait for it.
  background,  // Long work, as for `Host::post_background`.
};

// Different queues run in parallel, as far as the host has threads for them. Posted callbacks run
// even if the queue is destroyed.
class WorkQueue {
 public:
  virtual ~WorkQueue() = default;

  // Runs the callbacks one after another in order. Any thread may call.
  virtual void post(Callback) = 0;
  // Does the same for a callback that waits for another process. It gets a thread that no other
  // queue needs. Unless `can_wait`, there is no such thread, and the callback must not block.
  virtual void post_waiting(Callback callback) { post(std::move(callback)); }
  virtual bool can_wait() const { return false; }
  // For background work: returns once all callbacks posted before have run. Must not be called from
  // one of them.
  virtual void finish() = 0;
  // The running callback may never return. Until it does, its thread does not count against the
  // host's limit. Any thread may call.
  virtual void replace_thread() {}
};

}  // namespace cluster::runtime
