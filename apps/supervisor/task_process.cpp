#include "task_process.hpp"

#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <utility>
#include <vector>

#include "base/files/whole_file.hpp"
#include "process_priority.hpp"
#include "terminal.hpp"

using cluster::agentlib::LaunchOrder;

namespace {

std::vector<char*> pointers_to(const std::vector<std::string>& texts) {
  std::vector<char*> pointers;
  pointers.reserve(texts.size() + 1);
  for (const std::string& text : texts) pointers.push_back(const_cast<char*>(text.c_str()));
  pointers.push_back(nullptr);
  return pointers;
}

// execvp searches the PATH of `environ`, which must be the task's environment.
[[noreturn]] void run_arguments(char** arguments, const InputFiles& input,
                                const LaunchReport& report) {
  if (input.terminal_link >= 0) {
    const char* const failed = open_terminal(input.terminal_link, input.size);
    if (failed != nullptr) report.fail(LaunchStep::setting, failed);
  }
  ::syscall(SYS_close_range, 3u, ~0u, 4u /* CLOSE_RANGE_CLOEXEC */);
  sigset_t none;
  ::sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
  ::execvp(arguments[0], arguments);
  report.fail(LaunchStep::exec);
}

[[noreturn]] void run_plain_task(const LaunchOrder& order, pid_t supervisor, char** arguments,
                                 const StandardFiles& files, const LaunchReport& report) {
  ::setsid();
  // If the supervisor is killed, the task must die too, because nobody would learn how it ended.
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != supervisor) ::_exit(127);
  enter_task_groups(order, report);
  open_standard_files(files, report);
  if (::chdir(order.sandbox.c_str()) != 0) report.fail(LaunchStep::sandbox);
  run_arguments(arguments, files.input, report);
}

[[noreturn]] void run_builtin(const std::string& argument) {
  ::syscall(SYS_close_range, 3u, ~0u, 0u);  // The supervisor takes this for a successful exec.
  if (argument != cluster::agentlib::builtin_pause)
    ::_exit(cluster::agentlib::write_all(1, argument + "\n"));
  sigset_t all;
  ::sigfillset(&all);
  ::sigdelset(&all, SIGCONT);
  ::sigprocmask(SIG_SETMASK, &all, nullptr);
  while (::sigwaitinfo(&all, nullptr) < 0) {
  }
  ::_exit(0);
}

}  // namespace

bool enter_cgroup(const std::string& directory) {
  // In version 1, the kernel moves a single thread without a wait of some milliseconds.
  int file = ::open((directory + "/tasks").c_str(), O_WRONLY | O_CLOEXEC);
  if (file < 0) file = ::open((directory + "/cgroup.procs").c_str(), O_WRONLY | O_CLOEXEC);
  if (file < 0) return false;
  bool has_entered = ::write(file, "0", 1) == 1;
  int error = errno;
  ::close(file);
  errno = error;
  return has_entered;
}

void enter_task_groups(const LaunchOrder& order, const LaunchReport& report) {
  for (const std::string& directory : order.cgroups) {
    if (!enter_cgroup(directory)) report.fail(LaunchStep::cgroup);
  }
  set_oom_score(order.priority);
  set_scheduling(order.priority);
}

void open_standard_files(const StandardFiles& files, const LaunchReport& report) {
  const int input =
      files.input.pipe >= 0 ? files.input.pipe : ::open("/dev/null", O_RDONLY | O_CLOEXEC);
  if (input < 0 || ::dup2(input, 0) < 0 || ::dup2(files.output, 1) < 0 ||
      ::dup2(files.error, 2) < 0) {
    report.fail(LaunchStep::sandbox);
  }
  rlimit core{};
  if (::getrlimit(RLIMIT_CORE, &core) == 0) {
    core.rlim_cur = 0;
    ::setrlimit(RLIMIT_CORE, &core);
  }
  ::umask(022);
}

void run_command(const LaunchOrder& order, const InputFiles& input, const LaunchReport& report) {
  if (order.is_builtin) run_builtin(order.arguments.front());
  std::vector<char*> environment = pointers_to(order.environment);
  ::environ = environment.data();
  run_arguments(pointers_to(order.arguments).data(), input, report);
}

// A fork would copy the memory map of this process, only to replace it. After vfork, the child uses
// the memory of this process, which waits until exec: the child must leave no changes there.
pid_t start_plain_task(const LaunchOrder& order, const StandardFiles& files,
                       const LaunchReport& report) {
  std::vector<char*> arguments = pointers_to(order.arguments);
  std::vector<char*> environment = pointers_to(order.environment);
  char** const own_environment = std::exchange(::environ, environment.data());
  const pid_t self = ::getpid();
  const pid_t process = ::vfork();
  if (process == 0) run_plain_task(order, self, arguments.data(), files, report);
  ::environ = own_environment;
  return process;
}
