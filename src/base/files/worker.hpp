// Threads for work that may block.
#pragma once

#include <pthread.h>
#include <signal.h>

#include <thread>
#include <utility>

namespace cluster::agentlib {

// Starts a thread that handles no signals: those of the host's process are for the host's threads,
// and a write to a closed pipe must only fail. `work` may take a std::stop_token.
template <class Work>
std::jthread start_worker(Work work) {
  sigset_t all;
  sigset_t before;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  std::jthread thread(std::move(work));
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return thread;
}

}  // namespace cluster::agentlib
