#include "signals.hpp"

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <stop_token>
#include <utility>

namespace cluster::app {

namespace {

// True if the signal would end the process. Ignored signals stay ignored (`nohup`), except those
// that shells ignore for every background command. A signal with a handler has another purpose.
bool is_fatal(int number) {
  struct sigaction action {};
  if (::sigaction(number, nullptr, &action) != 0) return false;
  const bool is_of_shell = number == SIGINT || number == SIGQUIT;
  return action.sa_handler == SIG_DFL || (action.sa_handler == SIG_IGN && is_of_shell);
}

sigset_t fatal_signals() {
  sigset_t set;
  sigemptyset(&set);
  auto add = [&set](int number) {
    if (is_fatal(number)) sigaddset(&set, number);
  };
  for (int number : {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGALRM, SIGVTALRM,
                     SIGPROF, SIGIO, SIGPWR, SIGSTKFLT, SIGXCPU}) {
    add(number);
  }
  for (int number = SIGRTMIN; number <= SIGRTMAX; ++number) add(number);
  return set;
}

}  // namespace

SignalWait::SignalWait() {
  sigset_t set = fatal_signals();
  signals_ = signalfd(-1, &set, SFD_CLOEXEC);
  sigaddset(&set, SIGPIPE);
  pthread_sigmask(SIG_BLOCK, &set, nullptr);
  wakes_ = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (signals_ < 0 || wakes_ < 0) {
    std::perror("cluster: cannot wait for signals");
    std::_Exit(1);
  }
}

SignalWait::~SignalWait() {
  ::close(signals_);
  ::close(wakes_);
}

int SignalWait::wait(std::optional<Duration> at_most) {
  using Clock = std::chrono::steady_clock;
  const auto until = Clock::now() + at_most.value_or(Duration{});
  while (true) {
    pollfd files[2] = {{signals_, POLLIN, 0}, {wakes_, POLLIN, 0}};
    int patience = -1;
    if (at_most) {
      auto left = std::chrono::ceil<std::chrono::milliseconds>(until - Clock::now()).count();
      patience = static_cast<int>(std::clamp<std::int64_t>(left, 0, 60'000));
    }
    const int ready = ::poll(files, 2, patience);
    if (ready == 0 && Clock::now() >= until) return 0;
    if (ready <= 0) continue;
    if (files[0].revents != 0) {
      signalfd_siginfo info{};
      if (::read(signals_, &info, sizeof info) == static_cast<ssize_t>(sizeof info)) {
        return static_cast<int>(info.ssi_signo);
      }
    }
    std::uint64_t count = 0;
    if (files[1].revents != 0 && ::read(wakes_, &count, sizeof count) > 0) return 0;
  }
}

void SignalWait::wake() {
  std::uint64_t one = 1;
  // Fails only if the counter is full. The waiting thread is then already woken.
  [[maybe_unused]] auto written = ::write(wakes_, &one, sizeof one);
}

InterruptionNotice::InterruptionNotice(std::function<void()> report)
    : watcher_([this, say = std::move(report)](const std::stop_token& finished) {
        const std::stop_callback wake(finished, [this] { signals_.wake(); });
        const int number = signals_.wait();
        if (number == 0) return;
        say();
        std::_Exit(128 + number);
      }) {}

bool is_stop_pending() {
  sigset_t pending;
  sigpending(&pending);
  return sigismember(&pending, SIGINT) == 1 || sigismember(&pending, SIGTERM) == 1;
}

}  // namespace cluster::app
