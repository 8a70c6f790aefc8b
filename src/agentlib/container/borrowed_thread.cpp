#include "agentlib/container/borrowed_thread.hpp"

#include <sched.h>
#include <signal.h>
#include <sys/wait.h>

#include <cerrno>
#include <cstdint>

// ThreadSanitizer takes each call of `clone` for a fork. This is glibc's other name for it.
extern "C" int unobserved_clone(int (*)(void*), void* stack, int flags, void* argument,
                                ...) __asm__("__clone");

namespace cluster::agentlib {

[[gnu::noinline]] pid_t lend_thread(int flags, const std::function<void()>& work) {
  constexpr std::uintptr_t own_frames_size = 16 << 10;
  const auto frame = reinterpret_cast<std::uintptr_t>(__builtin_frame_address(0));
  void* const stack = reinterpret_cast<void*>((frame - own_frames_size) / 64 * 64);
  const auto run = [](void* function) noexcept {
    (*static_cast<const std::function<void()>*>(function))();
    return 0;
  };
  sigset_t all;
  sigset_t before;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  const pid_t child = unobserved_clone(run, stack, flags | CLONE_VM | CLONE_VFORK,
                                       const_cast<std::function<void()>*>(&work));
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return child;
}

void await_borrower(pid_t child) {
  while (::waitpid(child, nullptr, __WALL) < 0 && errno == EINTR) {
  }
}

}  // namespace cluster::agentlib
