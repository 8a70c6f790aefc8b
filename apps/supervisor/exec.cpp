#include "exec.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "agentlib/access/exec_link.hpp"
#include "agentlib/access/job_file_stream.hpp"
#include "agentlib/access/stage_outputs.hpp"
#include "agentlib/process/references.hpp"
#include "agentlib/process/run_files.hpp"
#include "agentlib/storage/task_pause.hpp"
#include "base/files/file_stream.hpp"
#include "base/files/spawn.hpp"
#include "base/files/whole_file.hpp"
#include "base/task/check_label.hpp"
#include "exec_identity.hpp"
#include "exec_secrets.hpp"
#include "network/network_check.hpp"
#include "own_program.hpp"
#include "process_priority.hpp"
#include "task_archive.hpp"
#include "task_inspection.hpp"
#include "task_namespaces.hpp"
#include "task_process.hpp"
#include "task_user.hpp"
#include "terminal.hpp"
#include "volumes/volume_archive.hpp"
#include "volumes/volume_owners.hpp"

namespace {

using namespace cluster::agentlib;

// After a hangup, the command has this time to end.
constexpr int hangup_pause_ms = 500;
constexpr int pause_silence_max_ms = 30'000;
constexpr int stray_pause_ms = 5;
constexpr int stray_rounds_max = 2000;

struct Request {
  std::string run;
  std::string way;
  winsize size{};
  std::vector<std::string> variables;
  std::vector<std::string> arguments;
  std::string directory = ".";
  std::string user;
  bool is_privileged = false;
  CheckedServer server{};  // Only for a network check.

  bool is_check() const { return way == exec_tcp || way == exec_http || way == exec_https; }
  bool is_of_volumes() const { return way.ends_with("-volume"); }
};

void report_failure(const std::string& what, int error) {
  ExecReport report{.kind = ExecReport::failed, .number = error};
  std::snprintf(report.message, sizeof report.message, "%.400s: %s", what.c_str(),
                std::strerror(error));
  send_report(exec_link_file, report);
}

int report_exit(int code) {
  send_report(exec_link_file, {.kind = ExecReport::exited, .number = code});
  return 0;
}

[[noreturn]] void fail(const std::string& what) {
  report_failure(what, errno);
  ::_exit(127);
}

void reset_signals() {
  for (int number = 1; number < NSIG; ++number) ::signal(number, SIG_DFL);
  sigset_t none;
  ::sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
}

// The exit code of a check.
int check(const Request& request) {
  reset_signals();
  const auto& arguments = request.arguments;
  if (request.way == exec_tcp && arguments.back() == cluster::listeners_argument)
    return check_listeners(arguments.front());
  if (request.way == exec_tcp) return check_tcp(request.server) ? 0 : 1;
  const std::string path = arguments.size() > 1 ? arguments[1] : "/";
  if (request.way == exec_http) return check_http(request.server, path) ? 0 : 1;
  return check_https(request.server, path) ? 0 : 1;
}

void complain(const std::string& what) {
  const std::string line = what + "\n";
  [[maybe_unused]] const ssize_t n = ::write(2, line.data(), line.size());
}

int copy_files(const Request& request) {
  const std::string& path = request.arguments.back();
  const bool is_complete =
      request.way == exec_read_files
          ? send_files(path, 1, complain)
          : receive_files(0, {.path = path, .takes_all_links = true}, complain);
  return is_complete ? 0 : 1;
}

// There is no task to enter. All signals are blocked, so a write only fails once the agent reads no
// more.
void send_outputs(const Request& request) {
  enter_portable_ids();
  const std::string task = request.run.substr(0, request.run.rfind('/'));
  const bool is_complete = request.way == exec_read_sandbox
                               ? send_from_sandbox(task, request.arguments[0], 1, complain)
                               : send_stage_outputs(task, 1, complain);
  send_report(exec_link_file, {.kind = ExecReport::exited, .number = is_complete ? 0 : 1});
}

int send_files_of_jobs(std::span<const std::string> words) {
  enter_portable_ids();
  const bool is_complete =
      words.size() > 2 && send_job_files(words[0], words[1], words.subspan(2), 1, complain);
  return report_exit(is_complete ? 0 : 1);
}

void take_exec_identity(const Request& request, LaunchOrder& order) {
  if (request.way == exec_archive) choose_file_owner(order);
  std::string problem = request.is_privileged ? grant_all_capabilities(order) : "";
  if (problem.empty() && !request.user.empty()) problem = choose_exec_user(request.user, order);
  errno = EINVAL;
  if (!problem.empty()) fail(problem);
  if (order.container) {
    if (const char* failed = take_identity(*order.container)) fail(std::string("cannot ") + failed);
  }
  if (request.directory != "." && ::chdir(request.directory.c_str()) != 0)
    fail("cannot open the directory " + request.directory);
}

void signal_command(const LaunchOrder& order, pid_t task, int number) {
  if (::kill(command_process(order, task), number) != 0)
    return report_failure("cannot signal the task", errno);
  send_report(exec_link_file, {.kind = ExecReport::exited});
}

[[noreturn]] void become_command(const Request& request, LaunchOrder order,
                                 TaskNamespaces& namespaces) {
  ::setsid();
  for (const std::string& cgroup : order.cgroups) {
    if (!request.is_check() && !enter_cgroup(cgroup)) fail("cannot enter the task's cgroup");
  }
  if (!request.is_check()) set_scheduling(order.priority);
  if (order.container && !request.is_check() && !raise_limits(*order.container, 0)) {
    fail("cannot raise the command's limits");
  }
  if (order.container && !namespaces.join_rest()) fail("cannot enter the task's namespaces");
  if (request.is_check()) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    ::_exit(check(request));
  }
  rlimit core{};
  if (::getrlimit(RLIMIT_CORE, &core) == 0) {
    core.rlim_cur = 0;
    ::setrlimit(RLIMIT_CORE, &core);
  }
  ::umask(022);
  const std::string& directory = order.container && !order.container->directory.empty()
                                     ? order.container->directory
                                     : order.sandbox;
  if (::chdir(directory.c_str()) != 0) fail("cannot open the directory " + directory);
  if (request.way == exec_archive && request.arguments.front() == "export" && order.container &&
      !order.container->layers.empty() && request.arguments.back() == "/" && !uncover_root())
    fail("cannot reach the files below the task's mounts");
  const FileOwner owner = order.container && order.container->sets_user
                              ? FileOwner{order.container->user, order.container->group}
                              : FileOwner{::getuid(), ::getgid()};
  take_exec_identity(request, order);
  // After the change of the user, because that clears it.
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (request.way == exec_terminal) {
    if (const char* failed = open_terminal(exec_link_file, request.size)) {
      fail(std::string("cannot ") + failed);
    }
  }
  reset_signals();
  if (request.way == exec_inspect) ::_exit(list_processes(order));
  if (request.way == exec_archive)
    ::_exit(run_archive(request.arguments.front(), request.arguments.back(), owner));
  if (request.way == exec_connect) {
    const std::string& address = request.arguments.back();
    const std::string& port = request.arguments.front();
    if (address != cluster::listeners_argument) {
      write_all(1, why_no_connection(address, port));
    } else if (const int local = look_at_listeners(port).loopback_port; local != 0) {
      write_all(1, std::to_string(local));
    }
    ::_exit(0);
  }
  if (request.way == exec_read_files || request.way == exec_write_files) {
    ::signal(SIGPIPE, SIG_IGN);
    ::signal(SIGXFSZ, SIG_IGN);  // The write then fails, and the copy can say why.
    ::_exit(copy_files(request));
  }
  ::syscall(SYS_close_range, 3u, ~0u, 4u /* CLOSE_RANGE_CLOEXEC */);
  // The last of two variables with the same name counts for shells, the first for getenv.
  std::vector<std::string> environment = request.variables;
  for (const std::string& own : order.environment) {
    const auto replaces = [&](const std::string& given) {
      return given.starts_with(own.substr(0, own.find('=') + 1));
    };
    if (std::ranges::none_of(request.variables, replaces)) environment.push_back(own);
  }
  std::vector<char*> variables = cluster::exec_pointers(environment);
  ::environ = variables.data();
  ::execvp(request.arguments[0].c_str(), cluster::exec_pointers(request.arguments).data());
  fail("could not run '" + request.arguments[0] + "'");
}

// An ordinary user may not look into the first process of a container, which is ours, but into the
// command below it.
bool find_namespaces(TaskNamespaces& namespaces, pid_t task, bool only_network) {
  if (namespaces.open(task, only_network)) return true;
  const int error = errno;
  for (const pid_t pid : all_processes()) {
    const auto stat = stat_of(pid);
    if (stat && stat->parent == task && namespaces.open(pid, only_network)) return true;
  }
  errno = error;
  return false;
}

// A process that has ended exists until its supervisor has reaped it.
bool has_ended(int pidfd) {
  pollfd file{.fd = pidfd, .events = POLLIN, .revents = 0};
  return ::poll(&file, 1, 0) != 0;
}

// Watches the command from outside: it ends with its task, and when the agent closes the link.
class Watch {
 public:
  Watch(pid_t command, int task, int signals, bool spares_children)
      : command_(command), task_(task), signals_(signals), spares_children_(spares_children) {}

  void run() {
    while (!is_reaped()) {
      pollfd files[] = {{.fd = signals_, .events = POLLIN, .revents = 0},
                        {.fd = link_, .events = POLLIN, .revents = 0},
                        {.fd = task_, .events = POLLIN, .revents = 0}};
      const int ready = ::poll(files, 3, link_ < 0 ? hangup_pause_ms : -1);
      if (ready == 0) kill_command(SIGKILL);
      if (files[0].revents != 0) {
        signalfd_siginfo info{};
        [[maybe_unused]] const ssize_t n = ::read(signals_, &info, sizeof info);
      }
      if (files[1].revents != 0) take_signal();
      if (files[2].revents != 0) {
        task_ = -1;
        report_.kind = ExecReport::task_ended;
        kill_command(SIGKILL);
      }
    }
    kill_strays();
    send_report(exec_link_file, report_);
  }

 private:
  bool is_reaped() {
    int status = 0;
    pid_t pid = 0;
    while ((pid = ::waitpid(-1, &status, WNOHANG)) > 0) {
      if (pid != command_) continue;
      if (!spares_children_ || link_ < 0) ::kill(-command_, SIGKILL);
      const bool is_signal = WIFSIGNALED(status);
      if (report_.kind != ExecReport::task_ended) {
        report_.kind = is_signal ? ExecReport::signaled : ExecReport::exited;
      }
      report_.number = is_signal ? WTERMSIG(status) : WEXITSTATUS(status);
      return true;
    }
    return pid < 0 && errno == ECHILD;
  }

  void take_signal() {
    unsigned char number = 0;
    const ssize_t n = ::recv(link_, &number, 1, MSG_DONTWAIT);
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) return;
    if (n == 1) return kill_command(number);
    link_ = -1;
    kill_command(SIGHUP);
  }

  void kill_command(int number) const {
    if (::kill(-command_, number) != 0) ::kill(command_, number);
    if (number != SIGKILL) ::kill(-command_, SIGCONT);  // A stopped command can't handle it.
  }

  // Processes that the command left behind have become our children.
  static void kill_strays() {
    const pid_t self = ::getpid();
    for (int round = 0; round < stray_rounds_max; ++round) {
      pid_t reaped = 0;
      while ((reaped = ::waitpid(-1, nullptr, WNOHANG)) > 0) {
      }
      if (reaped < 0) return;
      for (const pid_t pid : all_processes()) {
        const auto stat = stat_of(pid);
        if (stat && stat->parent == self) ::kill(pid, SIGKILL);
      }
      ::poll(nullptr, 0, stray_pause_ms);
    }
  }

  pid_t command_;
  int task_;                   // A pidfd of the task's own process.
  int signals_;                // Readable when a child has ended.
  bool spares_children_;       // They stay if the command ends by itself.
  int link_ = exec_link_file;  // -1: the agent has closed it.
  ExecReport report_;
};

// Runs `command`, which does not return, in a process of its own until it ends. `task` is a pidfd
// of the task that it belongs to, or -1. Returns the exit code of this process.
template <class Command>
int run_watched(int task, Command command, bool spares_children = false) {
  sigset_t children;
  ::sigemptyset(&children);
  ::sigaddset(&children, SIGCHLD);
  const int signals = ::signalfd(-1, &children, SFD_CLOEXEC | SFD_NONBLOCK);
  const pid_t pid = ::fork();
  if (pid < 0) return report_failure("could not fork", errno), 1;
  if (pid == 0) command();
  // The command's input and output end when it has closed them.
  const int nothing = ::open("/dev/null", O_RDWR | O_CLOEXEC);
  for (int file = 0; file < 3; ++file) ::dup2(nothing, file);
  Watch(pid, task, signals, spares_children).run();
  return 0;
}

int report_pause_problem(const std::string& problem) {
  complain(problem);
  return 1;
}

// Carries out `exec_pause_volume`, and returns the exit code. The caller resumes the tasks.
int keep_paused(const std::vector<std::string>& runs) {
  if (const std::string problem = pause_tasks(runs); !problem.empty())
    return report_pause_problem(problem);
  if (write_all(1, "paused\n") != 0) return 1;
  pollfd input{.fd = 0, .events = POLLIN, .revents = 0};
  while (::poll(&input, 1, pause_silence_max_ms) > 0) {
    char heartbeat = 0;
    if (::read(0, &heartbeat, 1) == 1) continue;
    if (are_paused(runs)) return 0;
    return report_pause_problem("a task has started or gone on during the copy; try again");
  }
  return report_pause_problem("the copy made no progress, so the tasks were resumed; try again");
}

// Copies of volumes enter no task.
int copy_volume(const Request& request) {
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
  const int code = run_watched(-1, [&] {
    ::setsid();
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    reset_signals();
    if (request.way == exec_read_volume) ::_exit(write_archive(request.arguments[0]));
    if (request.way == exec_unpack_volume) ::_exit(unpack_archive(request.arguments[0]));
    ::_exit(keep_paused(request.arguments));
  });
  if (request.way == exec_pause_volume) resume_tasks(request.arguments);
  return code;
}

bool parse(int count, char** arguments, Request& request) {
  if (count < 6) return false;
  request.run = arguments[0];
  request.way = arguments[1];
  request.size.ws_row = static_cast<unsigned short>(std::atoi(arguments[2]));
  request.size.ws_col = static_cast<unsigned short>(std::atoi(arguments[3]));
  const int variables = std::atoi(arguments[4]);
  if (variables < 0 || variables >= count - 5) return false;
  request.variables.assign(arguments + 5, arguments + 5 + variables);
  request.arguments.assign(arguments + 5 + variables, arguments + count);
  request.is_privileged =
      request.way == exec_command_privileged || request.way == exec_terminal_privileged;
  if (!request.is_privileged && request.way != exec_command_as && request.way != exec_terminal_as)
    return true;
  if (request.arguments.size() < 3) return false;
  request.way = request.way.starts_with(exec_command) ? exec_command : exec_terminal;
  request.directory = request.arguments[0];
  request.user = request.arguments[1];
  request.arguments.erase(request.arguments.begin(), request.arguments.begin() + 2);
  return true;
}

}  // namespace

int run_in_task(int count, char** arguments) {
  Request request;
  struct stat info {};
  if (!parse(count - 2, arguments + 2, request) || ::fstat(exec_link_file, &info) != 0 ||
      !S_ISSOCK(info.st_mode)) {
    std::fprintf(stderr, "cluster-supervisor exec is for cluster agents; use `cluster exec`\n");
    return 64;
  }
  sigset_t all;
  ::sigfillset(&all);
  ::sigprocmask(SIG_SETMASK, &all, nullptr);
  if (request.way == exec_read_outputs || request.way == exec_read_sandbox)
    return send_outputs(request), 0;
  if (request.way == exec_read_job_files) return send_files_of_jobs(request.arguments);
  if (request.is_of_volumes()) return copy_volume(request);
  const auto order_text = read_file(request.run + "/" + order_file);
  const auto mark_text = read_file(request.run + "/" + started_file);
  auto order = order_text ? decode_order(*order_text) : std::nullopt;
  const auto task = mark_text ? decode_mark(*mark_text) : std::nullopt;
  const int pidfd = task ? static_cast<int>(::syscall(SYS_pidfd_open, task->pid, 0u)) : -1;
  // Checked after opening the descriptor, because from then on the number can't be reused.
  if (!order || pidfd < 0 || !is_alive(*task) || has_ended(pidfd)) {
    return report_failure("the task does not run", ESRCH), 1;
  }
  if (request.way == exec_signal)
    return signal_command(*order, task->pid, std::atoi(request.arguments[0].c_str())), 0;
  if (request.way == exec_pause)
    return report_exit(suspend_task(request.run, request.arguments[0] == "pause"));
  if (order->container && has_host_users(*order->container) && !request.is_check())
    protect_own_program(arguments);
  // Like the task itself, this should be killed before the agent when memory runs out.
  set_oom_score(order->priority);
  if (request.way == exec_check_command) {
    LaunchOrder of_check = *order;
    of_check.arguments = request.arguments;
    fill_in_references(of_check);
    request.arguments = std::move(of_check.arguments);
  }
  if (request.is_check()) {
    const auto port = static_cast<std::uint16_t>(std::atoi(request.arguments[0].c_str()));
    request.server = find_checked_server(request.run, port);
  }
  // The task's supervisor is out of reach from inside the user namespace.
  add_kept_secrets(*order, task->pid);
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
  TaskNamespaces namespaces;
  // Processes of the task must not get at this one while it enters their namespaces.
  ::prctl(PR_SET_DUMPABLE, 0);
  const bool is_isolated = order->container.has_value();
  if (is_isolated) give_pipes_to_container(*order->container, {0, 1, 2});
  if (is_isolated &&
      (!find_namespaces(namespaces, task->pid, request.is_check()) || !namespaces.join_first())) {
    return report_failure("cannot enter the task's namespaces", errno), 1;
  }
  if (request.way == exec_inspect && request.arguments[0] == "changes")
    return report_exit(list_file_changes(*order));
  if (is_isolated && !order->container->layers.empty()) namespaces.ignore_chroot();
  // In a pid namespace, background processes end with the task.
  const bool spares_children = is_isolated && (order->container->namespaces & CLONE_NEWPID) != 0 &&
                               (request.way == exec_command || request.way == exec_terminal);
  return run_watched(
      pidfd, [&] { become_command(request, *order, namespaces); }, spares_children);
}
