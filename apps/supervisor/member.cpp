#include "member.hpp"

#include <fcntl.h>
#include <signal.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <ctime>
#include <utility>

#include "task_process.hpp"

using namespace cluster::agentlib;

namespace {

constexpr std::size_t shown_name_max = 1000;
constexpr int pieces_of_full_pipe = 16;
constexpr std::int64_t restart_pause_min_ms = 1'000;
constexpr std::int64_t restart_pause_max_ms = 60'000;

std::string describe(const LaunchFailure& failure, const LaunchOrder& order) {
  std::string why = std::strerror(failure.error);
  switch (failure.step) {
    case LaunchStep::cgroup: return "could not enter its cgroup: " + why;
    case LaunchStep::sandbox: return "could not open its sandbox " + order.sandbox + ": " + why;
    case LaunchStep::container:
    case LaunchStep::setting: return "could not " + std::string(failure.action) + ": " + why;
    case LaunchStep::exec: break;
  }
  std::string name = order.arguments[0].substr(0, shown_name_max);
  if (name.size() < order.arguments[0].size()) name += "...";
  return "could not run '" + name + "': " + why;
}

// Returns the machine's problem that explains `error` of a failed launch, or "" if none is known.
std::string machine_problem(int error) {
  if (error == ENOSPC || error == EDQUOT || error == EROFS || error == EIO) return "disk";
  if (error == ENOMEM) return "memory";
  if (error == EAGAIN || error == EMFILE || error == ENFILE) return "agent";
  return {};
}

// The same for a step that the task's settings decide. Its own mounts and limits cause most of
// these errors too, as with a mount point in a read-only volume, so the disk must confirm them.
std::string problem_behind_setting(int error, const std::string& sandbox) {
  constexpr fsblkcnt_t free_blocks_min = 256;
  if (error == EIO || error == ENFILE) return machine_problem(error);
  struct statvfs disk {};
  if (machine_problem(error) != "disk" || ::statvfs(sandbox.c_str(), &disk) != 0) return {};
  const bool is_full = (disk.f_blocks != 0 && disk.f_bavail < free_blocks_min) ||
                       (disk.f_files != 0 && disk.f_favail == 0);
  return (error == EROFS ? (disk.f_flag & ST_RDONLY) != 0 : is_full) ? "disk" : "";
}

ExitRecord failed_launch(const std::string& what, int error) {
  std::string problem = machine_problem(error);
  if (problem.empty()) problem = "agent";
  return {.kind = ExitRecord::Kind::launch_failed,
          .number = error,
          .message = what,
          .agent_problem = std::move(problem)};
}

}  // namespace

std::int64_t now_ms() {
  timespec now{};
  ::clock_gettime(CLOCK_MONOTONIC, &now);
  return std::int64_t{now.tv_sec} * 1000 + now.tv_nsec / 1'000'000;
}

void Member::withhold_others(const SecretTexts& secrets) {
  hides_memory_ = std::ranges::any_of(secrets, [&](const auto& secret) {
    return std::ranges::count(order_.secrets, secret.first, &SecretPlace::name) == 0;
  });
}

std::optional<ExitRecord> Member::start(SharedSpaces& shared) {
  restart_at_ = 0;
  started_at_ = now_ms();
  if (auto failed = open_outputs()) return failed;
  int report[2];
  if (::pipe2(report, O_CLOEXEC) != 0) {
    return failed_launch("no pipe: " + std::string(std::strerror(errno)), errno);
  }
  std::string problem = "could not fork";
  const pid_t process = start_process(report[1], shared, problem);
  const int error = errno;
  ::close(report[1]);
  for (auto* output : {&output_, &error_}) (*output)->task_started();
  LaunchFailure failure;
  ssize_t n = 0;
  while (process > 0 && (n = ::read(report[0], &failure, sizeof failure)) < 0 && errno == EINTR) {
  }
  ::close(report[0]);
  if (process < 0) return failed_launch(problem + ": " + std::strerror(error), error);
  if (n != static_cast<ssize_t>(sizeof failure)) {
    process_ = process;
    if (container_) container_->on_started(process);
    return std::nullopt;
  }
  ::waitpid(process, nullptr, 0);
  if (container_) container_->disconnect();
  ExitRecord record = failed_launch(describe(failure, order_), failure.error);
  if (failure.step == LaunchStep::exec || failure.step == LaunchStep::setting)
    record.agent_problem = problem_behind_setting(failure.error, order_.sandbox);
  return record;
}

std::optional<ExitRecord> Member::open_outputs() {
  const std::string begin = name_.empty() ? "" : name_ + ".";
  for (auto [output, name] : {std::pair{&output_, "stdout"}, std::pair{&error_, "stderr"}}) {
    // A slow reader may have kept the last output of the previous run in its pipe.
    for (int i = 0; *output && i < pieces_of_full_pipe && (*output)->copy(); ++i) {
    }
    output->emplace();
    if (const int error = (*output)->open(order_.sandbox, begin + name, order_.output)) {
      ExitRecord record = failed_launch(
          "could not open " + order_.sandbox + "/" + begin + name + ": " + std::strerror(error),
          error);
      // The task's own volume or download has taken that name.
      if (error == EISDIR || error == ELOOP || error == ENXIO) record.agent_problem.clear();
      return record;
    }
  }
  return std::nullopt;
}

pid_t Member::start_process(int report, SharedSpaces& shared, std::string& problem) {
  const StandardFiles files{
      .output = output_->task_end(), .error = error_->task_end(), .input = input_};
  if (order_.container) {
    container_.emplace(order_, run_, shared, hides_memory_);
    return container_->start(files, report, problem);
  }
  return start_plain_task(order_, files, LaunchReport(report));
}

void Member::ask_to_end() const {
  if (process_ <= 0) return;
  // An init process passes it on: see `Container::run_init`.
  const bool is_init = order_.container && has_init(*order_.container);
  const bool is_for_all = order_.stop_signal == 0;
  const pid_t to = is_for_all ? -process_ : process_;
  ::kill(to, is_for_all || is_init ? terminate_signal : order_.stop_signal);
  ::kill(to, SIGCONT);  // A stopped program can't handle the signal.
}

void Member::kill() const {
  if (process_ > 0) ::kill(-process_, SIGKILL);
}

int Member::on_reaped(int status) {
  process_ = 0;
  return container_ ? container_->command_status().value_or(status) : status;
}

bool Member::restarts_after(int status) const {
  if (!rule_.decides_restarts()) return kind_ == Kind::sidecar && !ignores_exit_;
  return is_sidecar() &&
         rule_.restarts_after(std::chrono::milliseconds(now_ms() - started_at_),
                              WEXITSTATUS(status), WIFSIGNALED(status) ? WTERMSIG(status) : 0);
}

std::int64_t Member::overdue_at() const {
  if (kind_ != Kind::init || process_ <= 0 || rule_.time_max.count() == 0) return 0;
  return started_at_ + rule_.time_max.count();
}

void Member::plan_restart(std::int64_t now) {
  const bool has_run_long = now - started_at_ > restart_pause_max_ms;
  pause_ms_ = has_run_long || pause_ms_ == 0 ? restart_pause_min_ms
                                             : std::min(pause_ms_ * 2, restart_pause_max_ms);
  restart_at_ = now + pause_ms_;
}

void Member::fill(pollfd* files) const {
  files[0] = {.fd = output_ ? output_->readable() : -1, .events = POLLIN, .revents = 0};
  files[1] = {.fd = error_ ? error_->readable() : -1, .events = POLLIN, .revents = 0};
}

void Member::copy_output(const pollfd* files) {
  for (auto* output : {&output_, &error_}) {
    const bool is_readable = (files++)->revents != 0;
    if (!*output) continue;
    OutputCopier& copier = **output;
    if (copier.is_held()) copier.trim();
    // Several pieces at once, so that a fast writer costs fewer system calls.
    for (int i = 0; i < pieces_of_full_pipe && is_readable && !copier.is_held() && copier.copy();
         ++i) {
    }
  }
}

bool Member::waits_for_reader() const {
  return (output_ && output_->is_held()) || (error_ && error_->is_held());
}

int Member::finish() {
  if (container_) container_->disconnect();
  int refusal = 0;
  for (auto* output : {&output_, &error_}) {
    if (const int error = *output ? (*output)->finish() : 0) refusal = error;
  }
  return refusal;
}
