#include "container/container.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <string>
#include <utility>

#include "agentlib/container/hosts_file.hpp"
#include "container/container_root.hpp"
#include "container/init_process.hpp"
#include "container/kernel_settings.hpp"
#include "container/new_namespaces.hpp"
#include "container/oci_hooks.hpp"
#include "process_priority.hpp"
#include "task_user.hpp"
#include "terminal.hpp"

using namespace cluster::agentlib;

namespace {

// With host users, `chown /dev/stdin` would otherwise change the machine's /dev/null.
void reopen_empty_input() {
  const OwnedFile own(::open("/dev/null", O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC));
  if (own) ::dup2(own.get(), 0);
}

}  // namespace

Container::~Container() {
  run_poststop_hooks();  // A sidecar that restarts is not disconnected.
  for (const int file : {go_[0], go_[1], status_[0], status_[1]}) {
    if (file >= 0) ::close(file);
  }
}

pid_t Container::start(const StandardFiles& files, int report, std::string& problem) {
  const ContainerPlan& plan = *order_.container;
  problem = "could not make pipes";
  if (::pipe2(go_, O_CLOEXEC) != 0 || ::pipe2(status_, O_CLOEXEC) != 0) return -1;
  MappedMounts mapped(plan);
  if (!mapped.open(problem)) return -1;
  // The cgroup namespace begins at the task's groups, which the first process enters itself.
  const unsigned long flags = plan.namespaces & ~static_cast<unsigned long>(CLONE_NEWCGROUP);
  const pid_t first = shared_.is_empty() ? clone_process(flags) : shared_.start(plan);
  if (first == 0) run_first_process(mapped, files, LaunchReport(report));
  problem = why_no_namespaces(errno);
  if (first < 0) return -1;
  ::close(std::exchange(go_[0], -1));
  ::close(std::exchange(status_[1], -1));
  const bool is_alone = shared_.is_empty();
  std::string why;
  if (is_alone && (flags & CLONE_NEWUSER) != 0 && !write_id_maps(first, plan.users, plan.groups)) {
    problem = "could not map the ids of the task's user namespace";
  } else if (!raise_limits(plan, first)) {
    problem = "could not raise the task's limits";
  } else if (is_alone && !network_.connect(first, run_directory_, why)) {
    problem = "could not connect the task's network: " + why;
  } else if (!name_address()) {
    problem = "could not write the task's address to its /etc/hosts";
  } else {
    give_pipes_to_container(plan, {files.input.pipe, files.output, files.error});
    mapped.map_to(first, files.error);
    if (::write(go_[1], "g", 1) == 1 && run_runtime_hooks(first, problem)) return first;
  }
  const int error = errno;
  ::kill(first, SIGKILL);
  ::waitpid(first, nullptr, 0);
  disconnect();
  errno = error;
  return -1;
}

std::string Container::hook_id() const {
  return "cluster-" + std::to_string(std::hash<std::string>()(run_directory_));
}

// The first process waits for this in `run_creation_hooks`.
bool Container::run_runtime_hooks(pid_t first, std::string& problem) {
  char mounted = 0;
  // If it has ended instead, its report says why.
  if (order_.container->hooks.empty() || ::read(status_[0], &mounted, 1) != 1) return true;
  needs_poststop_ = true;
  const std::string root = "/proc/" + std::to_string(first) + "/root" + hook_root;
  const std::string failed =
      run_hooks(order_, HookStage::create_runtime, {hook_id(), first, run_directory_, root});
  problem = "could not " + (failed.empty() ? "continue after its CDI hooks" : failed);
  return failed.empty() && ::write(go_[1], "g", 1) == 1;
}

void Container::run_creation_hooks(const LaunchReport& report) const {
  char go = 0;
  if (::write(status_[1], "m", 1) != 1 || ::read(go_[0], &go, 1) != 1) ::_exit(127);
  const std::string failed = run_hooks(order_, HookStage::create_container,
                                       {hook_id(), ::getpid(), hook_bundle, hook_root});
  if (!failed.empty()) report.fail(LaunchStep::container, failed);
}

void Container::on_started(pid_t first) const {
  const std::string root = "/proc/" + std::to_string(first) + "/root";
  run_hooks(order_, HookStage::poststart, {hook_id(), first, run_directory_, root});
}

void Container::disconnect() {
  network_.disconnect();
  run_poststop_hooks();
}

void Container::run_poststop_hooks() {
  if (!std::exchange(needs_poststop_, false)) return;
  const std::string root = run_directory_ + "/rootfs";  // The container's root no longer exists.
  run_hooks(order_, HookStage::poststop, {hook_id(), 0, run_directory_, root});
}

// The file is mounted when the first process goes on.
bool Container::name_address() const {
  const std::string& name = order_.container->name_of_address;
  if (name.empty()) return true;
  const std::string known = shared_.is_empty() ? network_.address() : shared_.address();
  errno = set_address(run_directory_ + "/hosts", known.empty() ? "127.0.1.1" : known, name);
  return errno == 0;
}

std::optional<int> Container::command_status() const {
  int status = 0;
  if (::read(status_[0], &status, sizeof status) != static_cast<ssize_t>(sizeof status)) {
    return std::nullopt;
  }
  return status;
}

// Must be called again after each change of the user, which resets the signal.
void Container::die_with_supervisor() const {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  pollfd supervisor{.fd = go_[0], .events = 0, .revents = 0};
  if (::poll(&supervisor, 1, 0) != 0) ::_exit(127);
}

void Container::run_first_process(const MappedMounts& mapped, const StandardFiles& files,
                                  const LaunchReport& report) {
  const ContainerPlan& plan = *order_.container;
  ::close(std::exchange(go_[1], -1));
  ::close(std::exchange(status_[0], -1));
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  char go = 0;
  if (::read(go_[0], &go, 1) != 1) ::_exit(127);
  ::setsid();
  enter_task_groups(order_, report);
  if ((plan.namespaces & CLONE_NEWCGROUP) != 0 && ::unshare(CLONE_NEWCGROUP) != 0) {
    report.fail(LaunchStep::container, "create a cgroup namespace");
  }
  open_standard_files(files, report);
  ContainerRoot root(order_, report);
  const bool has_root = (plan.namespaces & CLONE_NEWNS) != 0;
  if (has_root) root.open(mapped);
  const std::vector<std::string> sysctls = set_early_sysctls(plan);
  if (const char* action = become_namespace_root(plan)) {
    report.fail(LaunchStep::container, action);
  }
  die_with_supervisor();
  if ((plan.namespaces & CLONE_NEWNET) != 0 && shared_.is_empty()) {
    start_loopback(report);
    set_network_sysctls(plan);
  }
  apply_kernel_settings(plan, sysctls, report);
  if (has_root) {
    root.enter([&] { run_creation_hooks(report); });
    if (has_host_users(plan) && files.input.pipe < 0) reopen_empty_input();
  } else if (const std::string& path = plan.directory.empty() ? order_.sandbox : plan.directory;
             ::chdir(path.c_str()) != 0) {
    report.fail(LaunchStep::setting, "enter its directory " + path);
  }
  // The first process of a pid namespace takes the same identity as the command. So a task that
  // takes it over gains nothing, and an agent of an ordinary user can enter its namespaces.
  if (const char* action = take_identity(plan)) report.fail(LaunchStep::setting, action);
  die_with_supervisor();
  const std::string failed =
      run_hooks(order_, HookStage::start_container, {hook_id(), ::getpid(), "/"});
  if (!failed.empty()) report.fail(LaunchStep::container, failed);
  if (has_init(plan)) run_below_init(files.input, report);
  run_command(order_, files.input, report);
}

void Container::run_below_init(const InputFiles& input, const LaunchReport& report) const {
  ::prctl(PR_SET_DUMPABLE, hides_memory_ ? 0 : 1, 0, 0, 0);
  // Both processes get the terminal, so that /proc/1/fd/1 leads to it.
  const bool has_terminal = input.terminal_link >= 0 && !order_.is_builtin;
  if (const char* failed =
          has_terminal ? open_terminal(input.terminal_link, input.size, TerminalUse::files_only)
                       : nullptr) {
    report.fail(LaunchStep::setting, failed);
  }
  sigset_t ready;
  ::sigemptyset(&ready);
  ::sigaddset(&ready, init_ready_signal);
  ::sigprocmask(SIG_BLOCK, &ready, nullptr);
  const pid_t task = ::fork();
  // The task's limits apply already, and the init process counts.
  if (task < 0)
    report.fail(LaunchStep::setting, "start its command within processes_max and its other limits");
  if (task > 0) {
    keep_files_of_init(status_[1]);
    if (hides_memory_) execute_init(task, order_.stop_signal);
    run_init(task, order_.stop_signal);
  }
  ::setsid();
  set_scheduling(order_.priority);
  if (has_terminal && ::ioctl(0, TIOCSCTTY, 0) != 0)
    report.fail(LaunchStep::setting, "take its terminal");
  while (::sigwaitinfo(&ready, nullptr) < 0 && errno == EINTR) {
  }
  run_command(order_, {}, report);
}
