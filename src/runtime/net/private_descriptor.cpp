// This is not in src/runtime, because that makes no system calls.
#include "runtime/private_descriptor.hpp"

#include <pthread.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <mutex>
#include <vector>

namespace cluster::runtime {
namespace {

struct Register {
  std::mutex mutex;
  std::vector<bool> is_private;            // Indexed by descriptor; guarded by the mutex.
  std::atomic<std::uint64_t> process = 1;  // Different in a process and its children.
};

Register& descriptors();

// The mutex is held during fork, so the child finds the register in a consistent state. What the
// child does here is safe after a fork of a process with several threads: it neither allocates nor
// waits.
void before_fork() { descriptors().mutex.lock(); }
void after_fork_in_parent() { descriptors().mutex.unlock(); }
void after_fork_in_child() {
  Register& own = descriptors();
  for (std::size_t number = 0; number < own.is_private.size(); ++number) {
    if (own.is_private[number]) ::close(static_cast<int>(number));
    own.is_private[number] = false;
  }
  own.process += 1;
  own.mutex.unlock();
}

Register& descriptors() {
  // This is never destroyed, because static objects may close their descriptors later.
  static Register& made = *[] {
    ::pthread_atfork(before_fork, after_fork_in_parent, after_fork_in_child);
    return new Register;
  }();
  return made;
}

// Prevents other threads from forking, and signal handlers from running on this thread, because
// they might fork too. Preserves errno.
class ForkPause {
 public:
  ForkPause() {
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &signals_);
    descriptors().mutex.lock();
  }
  ~ForkPause() {
    int number = errno;
    descriptors().mutex.unlock();
    pthread_sigmask(SIG_SETMASK, &signals_, nullptr);
    errno = number;
  }
  ForkPause(const ForkPause&) = delete;
  ForkPause& operator=(const ForkPause&) = delete;

 private:
  sigset_t signals_;
};

}  // namespace

PrivateDescriptor::PrivateDescriptor(const std::function<int()>& open) {
  ForkPause pause;
  number_ = open();
  if (number_ < 0) return;
  Register& own = descriptors();
  process_ = own.process;
  auto at = static_cast<std::size_t>(number_);
  if (at >= own.is_private.size()) own.is_private.resize(std::max<std::size_t>(64, 2 * at));
  own.is_private[at] = true;
}

int PrivateDescriptor::get() const {
  return number_ >= 0 && process_ == descriptors().process ? number_ : -1;
}

void PrivateDescriptor::close() {
  if (get() >= 0) {
    ForkPause pause;
    descriptors().is_private[static_cast<std::size_t>(number_)] = false;
    ::close(number_);
  }
  number_ = -1;
}

}  // namespace cluster::runtime
