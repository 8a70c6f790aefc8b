#include "scope.hpp"

#include <poll.h>
#include <signal.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>

#include "agentlib/process/run_files.hpp"
#include "task_process.hpp"

using namespace cluster::agentlib;

namespace {

// An agent that hangs delays a shutdown by this time.
constexpr int agent_silence_max_ms = 30'000;

bool report_to_agent(char what) { return ::write(STDOUT_FILENO, &what, 1) == 1; }

}  // namespace

int watch_for_shutdown() {
  sigset_t signals;
  ::sigemptyset(&signals);
  ::sigaddset(&signals, shutdown_signal);
  return ::signalfd(-1, &signals, SFD_CLOEXEC);
}

bool wait_for_agent(int shutdown) {
  pollfd files[] = {{.fd = shutdown, .events = POLLIN, .revents = 0},
                    {.fd = requests_file, .events = POLLIN, .revents = 0}};
  while (::poll(files, 2, -1) < 0 && errno == EINTR) {
  }
  return files[0].revents == 0;
}

int hold_scope(const std::string& cgroup) {
  // The scope's own group passes controllers on, so it must have no processes.
  ::mkdir(cgroup.c_str(), 0755);
  if (!enter_cgroup(cgroup)) {
    std::fprintf(stderr, "cannot enter %s: %s\n", cgroup.c_str(), std::strerror(errno));
    return 1;
  }
  if (::chdir("/") != 0 || !report_to_agent(scope_is_held)) return 1;
  if (wait_for_agent(watch_for_shutdown()) || !report_to_agent(scope_is_stopping)) return 0;
  pollfd agent{.fd = requests_file, .events = POLLIN, .revents = 0};
  char heartbeat = 0;
  while (::poll(&agent, 1, agent_silence_max_ms) > 0 && ::read(requests_file, &heartbeat, 1) > 0) {
  }
  return 0;
}
