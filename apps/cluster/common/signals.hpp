// Lets a program wait for the signals that would end it, instead of using handlers.
#pragma once

#include <functional>
#include <optional>
#include <string_view>
#include <thread>

#include "cluster/types.hpp"

namespace cluster::app {

// Blocks every signal that would end the process, except those for its own faults (SIGSEGV). This
// applies to the calling thread and to all threads that it starts later, so create the object
// before the runtime. `wait` returns the signal that came, or 0 after `wake`. SIGPIPE is blocked
// too, so that writing to a closed pipe returns an error and the program can clean up.
class SignalWait {
 public:
  SignalWait();
  SignalWait(const SignalWait&) = delete;
  SignalWait& operator=(const SignalWait&) = delete;
  ~SignalWait();

  int wait() { return wait(std::nullopt); }
  // Also returns 0 when the time is over.
  int wait(std::optional<Duration> at_most);
  void wake();  // May be called from any thread. Remembered until the next `wait`.

 private:
  int signals_;
  int wakes_;
};

// Ends the program at a signal, after `report` has said what continues in the cluster. Create it
// before the runtime. `report` runs on another thread.
class InterruptionNotice {
 public:
  explicit InterruptionNotice(std::function<void()> report);

 private:
  SignalWait signals_;
  std::jthread watcher_;
};

// True if SIGINT or SIGTERM has arrived, and no `SignalWait` has returned it yet.
bool is_stop_pending();

}  // namespace cluster::app
