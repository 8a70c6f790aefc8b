// Prevents calls into an object that its owner is about to destroy, and makes the owner wait for a
// call that is running.
#pragma once

#include <mutex>

namespace cluster::runtime {

class Gate {
 public:
  // Runs `f` and returns true, unless the gate is closed.
  template <class F>
  bool enter(F f) {
    std::lock_guard lock(mutex_);
    if (is_closed_) return false;
    f();
    return true;
  }
  // Only inside `enter`: returns whether the running call has closed the gate.
  bool is_closed() const { return is_closed_; }
  // Waits for a call that runs on another thread.
  void close() {
    std::lock_guard lock(mutex_);
    is_closed_ = true;
  }

 private:
  std::recursive_mutex mutex_;
  bool is_closed_ = false;
};

}  // namespace cluster::runtime
