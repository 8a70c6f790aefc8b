#include "supervisor.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <utility>
#include <vector>

#include "agentlib/storage/task_pause.hpp"
#include "exec_secrets.hpp"
#include "memory_cause.hpp"
#include "network/executor_relay.hpp"
#include "task_process.hpp"
#include "task_totals.hpp"

using namespace cluster::agentlib;

namespace {

// At 20 ms each; whatever is left after that can't be killed.
constexpr unsigned kill_rounds_max = 500;
// The time between two checks whether the agent is alive.
constexpr int life_pause_ms = 200;
// The time between two checks whether an attached reader has caught up.
constexpr int reader_pause_ms = 20;
// A command that waits for its input does not start if nobody has connected by then.
constexpr std::int64_t input_wait_ms = 60'000;
// In a shutdown, an agent gets this time to stop the task itself. It has then recorded the reason
// before an executor can report that its tasks have ended.
constexpr std::int64_t agent_lead_ms = 2'000;
// A record must fit into this size; its longest part is a path or the name of a program.
constexpr std::size_t exit_size_max = 8192;
constexpr std::size_t mark_size_max = 512;

void wait_a_little(const sigset_t& signals) {
  timespec pause{.tv_sec = 0, .tv_nsec = 20'000'000};
  ::sigtimedwait(&signals, nullptr, &pause);
}

std::string parent_of(const std::string& path) { return path.substr(0, path.rfind('/')); }

// Whoever removes the last group below this one finds it empty. Others need not ask the kernel to
// remove it, which takes a lock that all changes of cgroups share.
void remove_empty_group(const std::string& group) {
  struct stat info {};
  const bool has_groups = ::stat(group.c_str(), &info) != 0 || info.st_nlink > 2;
  if (!has_groups) ::rmdir(group.c_str());
}

bool is_pending(int number) {
  sigset_t pending;
  ::sigpending(&pending);
  return ::sigismember(&pending, number) == 1;
}

ExitRecord record_of(int status) {
  if (WIFSIGNALED(status)) {
    return {.kind = ExitRecord::Kind::signaled, .number = WTERMSIG(status)};
  }
  return {.kind = ExitRecord::Kind::exited, .number = WEXITSTATUS(status)};
}

// Even the exit code 0 does not mean that a fenced task has done its work.
ExitRecord as_fenced(ExitRecord how) {
  how.reason = cluster::reason_fenced;
  how.message = cluster::stopped_by_fence;
  how.memory = OutOfMemory::no;
  how.was_stopped = false;
  return how;
}

}  // namespace

Supervisor::Supervisor(std::string run, LaunchOrder order, const SecretTexts& secrets, int answer)
    : run_(std::move(run)), order_(std::move(order)), answer_(answer), input_(run_, order_.input) {
  ::sigemptyset(&signals_);
  for (const int number : {SIGCHLD, terminate_signal, destroy_signal, shutdown_signal}) {
    ::sigaddset(&signals_, number);
  }
  if (std::string problem = start_relay_on_machine(order_, run_); !problem.empty()) {
    result_ = ExitRecord{.kind = ExitRecord::Kind::launch_failed,
                         .message = std::move(problem),
                         .agent_problem = "agent"};
  }
  if (!add_members(secrets)) {
    result_ = ExitRecord{.kind = ExitRecord::Kind::launch_failed,
                         .message = "an order or a secret of the task is missing",
                         .agent_problem = "agent"};
  }
  next_ = members_.begin();
  for (Member& member : members_) member.withhold_others(secrets);
  keep_secrets_for_exec(secrets);
}

bool Supervisor::add_members(const SecretTexts& secrets) {
  using Kind = Member::Kind;
  bool is_complete = true;
  for (const OrderedContainer& one : order_.containers) {
    const std::string directory = container_directory(run_, one.name);
    const auto text = read_file(directory + "/" + order_file);
    auto order = text ? decode_order(*text) : std::nullopt;
    if (!order || !add_secrets(*order, secrets)) {
      is_complete = false;
      continue;
    }
    const Kind sidecar = one.is_essential ? Kind::essential_sidecar : Kind::sidecar;
    members_.emplace_back(one.is_init ? Kind::init : sidecar, one.name, directory,
                          *std::move(order), one.ignores_exit, one.exit_rule);
  }
  LaunchOrder own = order_;
  is_complete = add_secrets(own, secrets) && is_complete;
  members_.emplace_back(Kind::command, "", run_, std::move(own));
  return is_complete;
}

int Supervisor::reserve() {
  const int error = exit_.reserve(run_, exit_file, exit_size_max);
  return error != 0 ? error : started_.reserve(run_, started_file, mark_size_max);
}

void Supervisor::answer() {
  if (answer_ < 0) return;
  const unsigned char is_ready = ready;
  [[maybe_unused]] const ssize_t n = ::write(answer_, &is_ready, 1);
  ::close(std::exchange(answer_, -1));
}

// Returns how the task ended if it must not begin.
std::optional<ExitRecord> Supervisor::end_before_start() {
  if (is_pending(destroy_signal)) {
    return ExitRecord{.kind = ExitRecord::Kind::signaled, .number = SIGKILL};
  }
  if (is_pending(terminate_signal) || is_pending(shutdown_signal)) {
    return ExitRecord{.kind = ExitRecord::Kind::signaled, .number = SIGTERM, .was_stopped = true};
  }
  if (order_.life.empty()) return std::nullopt;
  life_ = ::open(order_.life.c_str(), O_RDONLY | O_CLOEXEC);
  if (life_ >= 0 && is_locked(life_)) return std::nullopt;
  return ExitRecord{.kind = ExitRecord::Kind::signaled, .number = SIGKILL};
}

int Supervisor::supervise() {
  if (const auto early = end_before_start()) {
    record(*early);
    return answer(), 0;
  }
  ::umask(022);
  signal_file_ = ::signalfd(-1, &signals_, SFD_CLOEXEC | SFD_NONBLOCK);
  // The command may start minutes later. The agent can signal the task meanwhile.
  if (starts_later(order_)) answer();
  start_next();
  while (is_busy()) {
    reap();
    if (is_busy()) on_signal(next_signal());
  }
  kill_strays();
  guard_.leave();
  for (Member& member : members_) {
    const int error = member.finish();
    if (error == 0 || !result_->reason.empty() || result_->kind == ExitRecord::Kind::launch_failed)
      continue;
    result_->reason = "agent_disk";
    result_->message = std::string("its log could not be stored: ") + std::strerror(error);
  }
  shared_.disconnect();
  if (result_->kind != ExitRecord::Kind::launch_failed) {
    result_->oom_kills = count_oom_kills(order_.oom_file);
    add_task_totals(order_, *result_);
  }
  for (const std::string& cgroup : order_.cgroups) ::rmdir(cgroup.c_str());
  for (const std::string& cgroup : order_.agent_cgroups) remove_empty_group(cgroup);
  record(*result_);
  input_.finish(*result_);
  answer();  // If the command did not start.
  leave_own_cgroups(order_.supervisor_cgroups);
  return 0;
}

// Starts programs until an init container or the command runs, or a client must connect first.
void Supervisor::start_next() {
  if (next_ == members_.begin() && !result_) {
    if (const std::string problem = guard_.enter(order_.cgroups); !problem.empty()) {
      return end({.kind = ExitRecord::Kind::launch_failed,
                  .message = "allow_from: " + problem,
                  .agent_problem = "agent"});
    }
    if (std::string problem; !shared_.make(order_, run_, problem)) {
      const int error = errno;
      return end({.kind = ExitRecord::Kind::launch_failed,
                  .number = error,
                  .message = problem + ": " + std::strerror(error),
                  .agent_problem = "agent"});
    }
  }
  while (!result_ && next_ != members_.end()) {
    const bool is_command = next_->kind() == Member::Kind::command;
    if (is_command && !input_.is_ready()) wait_for_input();
    if (is_command && !input_.is_ready()) return;
    if (lease_.take_due_signal() != 0) return on_signal(destroy_signal);
    Member& member = *next_++;
    if (is_command) member.set_input(input_.files());
    if (auto failed = member.start(shared_)) {
      failed->message = member.title() + failed->message;
      return end(*std::move(failed));
    }
    guard_.enter(order_.cgroups);
    const std::string mark = encode(mark_of(member.process()));
    if (is_command) {
      input_until_ = 0;
      if (const int terminal = input_.task_started(); terminal >= 0) member.log_terminal(terminal);
      started_.write(mark);
      return answer();
    }
    write_file(member.run(), started_file, mark, {});
    if (member.kind() == Member::Kind::init) return;
  }
}

void Supervisor::wait_for_input() {
  input_until_ = now_ms() + input_wait_ms;
  if (const int error = input_.listen()) {
    end({.kind = ExitRecord::Kind::launch_failed,
         .number = error,
         .message = "could not wait for its input: " + std::string(std::strerror(error)),
         .agent_problem = "agent"});
  }
}

void Supervisor::on_input() {
  switch (input_.receive()) {
    case TaskInput::Event::none: return;
    case TaskInput::Event::connected: input_until_ = 0; return start_next();
    case TaskInput::Event::failed:
      return end({.kind = ExitRecord::Kind::launch_failed,
                  .number = errno,
                  .message = "no pipe for its input: " + std::string(std::strerror(errno)),
                  .agent_problem = "agent"});
    case TaskInput::Event::closed: break;
  }
  end({.kind = ExitRecord::Kind::signaled,
       .number = SIGHUP,
       .message = "it was ended because the client with its input had left",
       .reason = "input_closed"});
}

void Supervisor::start_again(Member& member) {
  if (member.start(shared_)) return member.plan_restart(now_ms());
  write_file(member.run(), started_file, encode(mark_of(member.process())), {});
}

void Supervisor::reap() {
  siginfo_t child{};
  while (::waitid(P_ALL, 0, &child, WEXITED | WNOHANG | WNOWAIT) == 0 && child.si_pid != 0) {
    const pid_t process = std::exchange(child.si_pid, 0);
    const auto member = std::find_if(members_.begin(), members_.end(),
                                     [&](const Member& one) { return one.process() == process; });
    // While the process is not reaped, its group keeps its number, so no other group can be hit.
    if (member != members_.end()) ::kill(-process, SIGKILL);
    int status = 0;
    ::waitpid(process, &status, 0);
    lease_.on_reaped(process);
    if (member != members_.end()) on_ended(*member, member->on_reaped(status));
  }
}

void Supervisor::on_ended(Member& member, int status) {
  if (!result_ && member.restarts_after(status)) return member.plan_restart(now_ms());
  ExitRecord how = record_of(status);
  switch (member.kind()) {
    case Member::Kind::command: return end(std::move(how));
    case Member::Kind::sidecar: return;
    case Member::Kind::init:
      if (status == 0 || member.ignores_exit()) return start_next();
      break;
    case Member::Kind::essential_sidecar: break;
  }
  const char* what =
      how.kind == ExitRecord::Kind::signaled ? "died of signal " : "exited with code ";
  how.reason = "container_failed";
  how.message = member.title() + what + std::to_string(how.number);
  end(std::move(how));
}

// Decides the task's result; the first one counts. Gives all that still runs some time to end.
void Supervisor::end(ExitRecord how) {
  if (result_) return;
  result_ = std::move(how);
  // A shutdown without a scope signals all processes at once, so the task may have been faster.
  result_->was_stopped = is_stopping_ || is_pending(terminate_signal);
  result_->memory = memory_cause_of(*result_, run_, order_.oom_file);
  if (lease_.has_expired()) result_ = as_fenced(*result_);
  kill_at_ = now_ms() + order_.stop_grace_ms;
  for (const Member& member : members_) member.ask_to_end();
}

bool Supervisor::is_busy() const {
  if (!result_) return true;
  const bool has_running = std::any_of(members_.begin(), members_.end(),
                                       [](const Member& one) { return one.process() > 0; });
  return has_running && now_ms() < kill_at_;
}

void Supervisor::on_signal(int number) {
  if (number == terminate_signal) return on_stop();
  // There may be no agent to stop the task.
  if (number == shutdown_signal && !std::exchange(is_shutting_down_, true)) {
    stop_at_ = now_ms() + agent_lead_ms;
    destroy_at_ = stop_at_ + order_.stop_grace_ms;
  }
  if (number != destroy_signal) return;
  order_.stop_grace_ms = 0;
  kill_at_ = 0;
  if (command().process() > 0) return command().kill();
  end({.kind = ExitRecord::Kind::signaled, .number = SIGKILL});
}

// In a shutdown both the agent and the supervisor's timer ask, but the task gets one signal: many
// programs take a second one as an order to exit at once.
void Supervisor::on_stop() {
  stop_at_ = 0;
  if (std::exchange(is_stopping_, true) && is_shutting_down_) return;
  set_suspended(run_, false);  // A clean shutdown needs all processes, not only the first.
  if (command().process() > 0) return command().ask_to_end();
  end({.kind = ExitRecord::Kind::signaled, .number = SIGTERM});
}

// Copies output and restarts sidecars until a signal arrives, or the time for a decision. If the
// task must end with its agent, the agent's death counts as `destroy_signal`.
int Supervisor::next_signal() {
  std::vector<pollfd> files(2 + members_.size() * Member::file_count);
  const bool was_over = result_.has_value();
  for (;;) {
    if (const int due = lease_.take_due_signal()) return due;
    files[0] = {.fd = signal_file_, .events = POLLIN, .revents = 0};
    pollfd* next = &files[1];
    for (const Member& member : members_) {
      member.fill(next);
      next += Member::file_count;
    }
    *next = {.fd = input_.readable(), .events = POLLIN, .revents = 0};
    ::poll(files.data(), files.size(), pause_ms());
    signalfd_siginfo info{};
    if (::read(signal_file_, &info, sizeof info) == static_cast<ssize_t>(sizeof info)) {
      return static_cast<int>(info.ssi_signo);
    }
    next = &files[1];
    for (Member& member : members_) {
      member.copy_output(next);
      next += Member::file_count;
    }
    if (next->revents != 0) on_input();
    if (input_until_ != 0 && input_until_ <= now_ms()) {
      input_until_ = 0;
      end({.kind = ExitRecord::Kind::launch_failed,
           .message = "nobody connected to its input within a minute"});
    }
    for (const Member& member : members_) {
      if (member.overdue_at() == 0 || member.overdue_at() > now_ms()) continue;
      end({.kind = ExitRecord::Kind::launch_failed,
           .message = member.title() + "did not end within its time limit"});
    }
    if (result_.has_value() != was_over) return 0;
    if (life_ >= 0 && !is_locked(life_)) return destroy_signal;
    if (stop_at_ != 0 && stop_at_ <= now_ms()) return terminate_signal;
    if (destroy_at_ != 0 && destroy_at_ <= now_ms()) {
      destroy_at_ = 0;
      return destroy_signal;
    }
    if (result_ && kill_at_ <= now_ms()) return 0;
    for (Member& member : members_) {
      if (result_ || member.restart_at() == 0 || member.restart_at() > now_ms()) continue;
      start_again(member);
    }
  }
}

// Returns how long nothing has to be decided; -1: until something happens.
int Supervisor::pause_ms() const {
  std::int64_t pause = life_ < 0 ? -1 : life_pause_ms;
  const auto wait_until = [&, now = now_ms()](std::int64_t time) {
    const std::int64_t left = std::max<std::int64_t>(time - now, 0);
    pause = pause < 0 ? left : std::min(pause, left);
  };
  if (lease_.pause_ms() >= 0) wait_until(now_ms() + lease_.pause_ms());
  if (result_) wait_until(kill_at_);
  if (stop_at_ != 0) wait_until(stop_at_);
  if (destroy_at_ != 0) wait_until(destroy_at_);
  if (input_until_ != 0) wait_until(input_until_);
  for (const Member& member : members_) {
    if (!result_ && member.restart_at() != 0) wait_until(member.restart_at());
    if (!result_ && member.overdue_at() != 0) wait_until(member.overdue_at());
    if (member.waits_for_reader()) wait_until(now_ms() + reader_pause_ms);
  }
  return static_cast<int>(std::min<std::int64_t>(pause, 3'600'000));
}

// Processes that the task left behind are our children by now, or become so when their parents die.
void Supervisor::kill_strays() {
  for (unsigned round = 0; round < kill_rounds_max; ++round) {
    const bool is_empty = kill_cgroups(order_.cgroups);
    pid_t reaped = 0;
    while ((reaped = ::waitpid(-1, nullptr, WNOHANG)) > 0) {
    }
    if (reaped < 0 && errno == ECHILD && is_empty) return;
    const pid_t self = ::getpid();
    for (const pid_t pid : all_processes()) {
      const auto stat = stat_of(pid);
      if (stat && stat->parent == self) ::kill(pid, SIGKILL);
    }
    wait_a_little(signals_);
  }
}

// Without a record the task would count as lost and run again elsewhere. So if the reserved file
// can't be written, a new one is tried.
void Supervisor::record(const ExitRecord& exit) {
  const std::string text = encode(exit);
  if (exit_.write(text) != 0) write_file(run_, exit_file, text, {});
}

// This is best effort: if entering is not allowed, the agent's service manager must spare the
// supervisor. The previous supervisor may have removed the group.
void enter_own_cgroups(const std::vector<std::string>& cgroups) {
  for (const std::string& cgroup : cgroups) {
    for (int attempt = 0; attempt < 5 && !enter_cgroup(cgroup) && errno == ENOENT; ++attempt) {
      ::mkdir(parent_of(cgroup).c_str(), 0755);
      ::mkdir(cgroup.c_str(), 0755);
    }
  }
}

// The last process removes the surrounding groups, because there may be no agent left to do it.
void leave_own_cgroups(const std::vector<std::string>& cgroups) {
  for (const std::string& cgroup : cgroups) {
    const std::string common = parent_of(cgroup);
    if (!enter_cgroup(parent_of(common))) continue;
    ::rmdir(cgroup.c_str());
    remove_empty_group(common);
  }
}

SecretTexts take_secrets(int memory) {
  if (memory < 0) return {};
  const auto text = read_file("/proc/self/fd/" + std::to_string(memory));
  ::close(memory);
  return decode_secrets(text.value_or(""));
}

int run_detached(const std::string& run, const SecretTexts& secrets, int answer_pipe,
                 const std::vector<std::string>& cgroups) {
  ::setsid();
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
  const auto leave = [&](SupervisorAnswer answer) {
    [[maybe_unused]] const ssize_t n = ::write(answer_pipe, &answer, 1);
    return 1;
  };
  const auto text = read_file(run + "/" + order_file);
  auto order = text ? decode_order(*text) : std::nullopt;
  if (!order) return leave(no_order);
  if (order->supervisor_cgroups != cgroups) enter_own_cgroups(order->supervisor_cgroups);
  Supervisor supervisor(run, *std::move(order), secrets, answer_pipe);
  if (supervisor.reserve() != 0) return leave(no_disk);
  const int error =
      write_file(run, supervisor_file, encode(mark_of(::getpid())), {.exclusive = true});
  if (error != 0) return leave(error == EEXIST ? taken : no_disk);
  return supervisor.supervise();
}
