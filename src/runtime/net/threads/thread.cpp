#include "runtime/net/threads/thread.hpp"

#include <pthread.h>
#include <signal.h>

#include <memory>
#include <utility>

#include "runtime/net/socket.hpp"

namespace cluster::net {
namespace {

// Blocks the calling thread's signals while it exists. A thread started meanwhile inherits the
// mask, so it can't receive a signal even at its start.
class BlockedSignals {
 public:
  BlockedSignals() {
    sigset_t blocked;
    sigfillset(&blocked);
    for (int fault : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGABRT, SIGSYS}) {
      sigdelset(&blocked, fault);
    }
    pthread_sigmask(SIG_SETMASK, &blocked, &before_);
  }
  ~BlockedSignals() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
  BlockedSignals(const BlockedSignals&) = delete;

 private:
  sigset_t before_;
};

struct NamedBody {
  const char* name;
  std::function<void()> body;

  void run() const {
    pthread_setname_np(pthread_self(), name);
    body();
  }
};

void* run_detached(void* argument) {
  const std::unique_ptr<const NamedBody> named(static_cast<const NamedBody*>(argument));
  named->run();
  return nullptr;
}

}  // namespace

std::thread start_thread(const char* name, std::function<void()> body) {
  BlockedSignals blocked;
  return std::thread([named = NamedBody{name, std::move(body)}] { named.run(); });
}

Result<void> start_detached_thread(const char* name, std::function<void()> body) {
  auto named = std::make_unique<NamedBody>(NamedBody{name, std::move(body)});
  pthread_attr_t attributes;
  pthread_attr_init(&attributes);
  pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
  BlockedSignals blocked;
  pthread_t thread;
  const int error = pthread_create(&thread, &attributes, run_detached, named.get());
  pthread_attr_destroy(&attributes);
  if (error != 0) {
    return Error{Errc::overloaded, "cannot start another thread: " + describe_errno(error)};
  }
  static_cast<void>(named.release());  // The thread deletes it.
  return {};
}

}  // namespace cluster::net
