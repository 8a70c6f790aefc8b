#include "container/init_process.hpp"

#include <fcntl.h>
#include <sys/auxv.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <string>

#include "agentlib/process/run_files.hpp"

namespace {

constexpr int init_status_file = 3;

}  // namespace

// The task could otherwise reach the machine's files through this process.
void keep_files_of_init(int status) {
  // A low limit of open files forbids the copy. No other file may stay in its place then.
  if (::dup2(status, init_status_file) < 0 && status != init_status_file) ::close(init_status_file);
  ::fcntl(init_status_file, F_SETFD, 0);
  ::syscall(SYS_close_range, init_status_file + 1, ~0u, 0u);
  ::close(0);  // The output stays open, because programs log to /proc/1/fd/1.
}

void execute_init(pid_t task, int stop_signal) {
  if (::getauxval(AT_BASE) != 0) return;  // A dynamic build would load the image's libraries.
  char* const no_variables[] = {nullptr};
  ::execle("/proc/self/exe", "cluster-supervisor", "init", std::to_string(task).c_str(),
           std::to_string(stop_signal).c_str(), nullptr, no_variables);
}

void run_init(pid_t task, int stop_signal) {
  ::kill(task, init_ready_signal);
  sigset_t all;
  ::sigfillset(&all);
  for (;;) {
    int status = 0;
    for (pid_t ended = 0; (ended = ::waitpid(-1, &status, WNOHANG)) > 0;) {
      if (ended != task) continue;
      [[maybe_unused]] ssize_t n = ::write(init_status_file, &status, sizeof status);
      // The supervisor takes this code if the status does not reach it.
      ::_exit(WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
    }
    if (const int number = ::sigwaitinfo(&all, nullptr);
        number != cluster::agentlib::terminate_signal) {
      if (number > 0 && number != SIGCHLD) ::kill(task, number);
      continue;
    }
    const bool is_for_all = stop_signal == 0;
    const pid_t to = is_for_all ? -task : task;
    ::kill(to, is_for_all ? SIGTERM : stop_signal);
    ::kill(to, SIGCONT);  // A stopped task can't handle the signal.
  }
}
