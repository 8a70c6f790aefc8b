// Linux lets no process with several threads create or enter a user namespace. A child that shares
// its memory may. As after vfork(2), the child borrows the calling thread's stack and thread-local
// storage while that thread is suspended. So it can allocate and lock as that thread would.
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <sys/types.h>

#include <functional>

namespace cluster::agentlib {

// Runs `work` in a child with these further flags of clone(2) and with all signals blocked. Returns
// its pid once it has ended or called exec, or else -1 with errno. Without exec, the host program
// gets no SIGCHLD, and its wait(2) does not see the child.
pid_t lend_thread(int flags, const std::function<void()>& work);
void await_borrower(pid_t child);

}  // namespace cluster::agentlib
