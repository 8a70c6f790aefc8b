#include "agentlib/process/task_scope.hpp"

#include <fmt/format.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <optional>
#include <thread>
#include <utility>

#include "agentlib/process/run_files.hpp"
#include "agentlib/process/supervisor_server.hpp"
#include "base/bytes/crc32c.hpp"

namespace cluster::agentlib {
namespace {

constexpr int hold_attempts_max = 3;
constexpr int holder_start_ms = 60'000;
constexpr char holder_has_exited = 0;

// Returns the holder's next report, or none if there is none in time.
std::optional<char> read_holder(int pipe, int timeout_ms) {
  pollfd file{.fd = pipe, .events = POLLIN, .revents = 0};
  int count = 0;
  while ((count = ::poll(&file, 1, timeout_ms)) < 0 && errno == EINTR) {
  }
  if (count <= 0) return std::nullopt;
  char report = 0;
  return ::read(pipe, &report, 1) == 1 ? report : holder_has_exited;
}

void remove_empty_cgroups(const std::filesystem::path& group) {
  std::error_code error;
  for (std::filesystem::directory_iterator at(group, error), end; !error && at != end;
       at.increment(error)) {
    if (at->is_directory(error)) remove_empty_cgroups(at->path());
  }
  ::rmdir(group.c_str());
}

// systemd-run removes single backslashes from a list, and names such as a\x2db.service have them.
std::string escape_unit(const std::string& unit) {
  std::string escaped;
  for (const char c : unit) escaped.append(c == '\\' ? 2 : 1, c);
  return escaped;
}

}  // namespace

TaskScope::TaskScope(TaskScopeOptions options)
    : options_(std::move(options)),
      name_(fmt::format("{}-tasks-{}", options_.cgroup_root, options_.agent)),
      slice_(options_.cgroup_root + ".slice") {
  std::ranges::replace(slice_, '-', '_');  // A dash would mean a slice within a slice.
}

bool TaskScope::exists() const { return ::access(directory().c_str(), F_OK) == 0; }

Result<void> TaskScope::hold() {
  // systemd may be removing the scope that the previous holder has left empty.
  for (int attempt = 1;; ++attempt) {
    auto held = exists() ? enter() : create();
    if (held) break;
    release();
    if (attempt == hold_attempts_max || held.error().code == Errc::timed_out) return held;
    std::this_thread::sleep_for(std::chrono::milliseconds(100) * attempt);
  }
  state_ = State::held;
  order_shutdown();
  return {};
}

Result<void> TaskScope::enter() {
  if (auto started = start_holder({}); !started) return started;
  // If systemd began to stop the scope before, the holder has missed the signal.
  if (options_.systemd.run({"systemctl", "--quiet", "is-active", unit()})) return {};
  // systemd leaves the directory of an ended scope behind if a process was still in it.
  release();
  remove_empty_cgroups(directory());
  return Error{Errc::closed, "systemd is stopping " + unit()};
}

Result<void> TaskScope::create() {
  return start_holder(options_.systemd.command({
      "systemd-run",
      "--scope",
      "--quiet",
      "--collect",
      "--unit=" + unit(),
      "--slice=" + slice_,
      "--description=Tasks of " + options_.agent,
      "--property=Delegate=yes",
      "--property=TasksMax=infinity",
      fmt::format("--property=KillSignal={}", shutdown_signal),
      // Supervisors enforce the grace periods. systemd forces a reboot after 30 minutes.
      "--property=TimeoutStopSec=25min",
      "--",
  }));
}

Result<void> TaskScope::start_holder(SubprocessOptions command) {
  const OwnedFile other = connect_to_child(socket_);
  if (!other) return system_error("make a socket for " + options_.supervisor, errno);
  command.socket = other.get();
  command.arguments.insert(command.arguments.end(),
                           {options_.supervisor, "hold", directory() + "/holder"});
  auto started = Subprocess::start(command);
  if (!started) return std::move(started).error();
  holder_ = *std::move(started);
  const auto report = read_holder(holder_->output(), holder_start_ms);
  if (report == scope_is_held) return {};
  if (report == holder_has_exited) {
    if (auto finished = holder_->finish(); !finished) return finished;
  }
  return Error{Errc::timed_out, "systemd did not start " + unit()};
}

// Units stop in the reverse of their order. The scope itself cannot come after the agent's unit: it
// would wait for the start of that unit, which may wait for this agent (Type=notify, oneshot). So
// an empty service stands between them, for which nobody waits.
void TaskScope::order_shutdown() const {
  const Systemd& systemd = options_.systemd;
  // This fails if an earlier agent in the same unit has created the service.
  static_cast<void>(systemd.run({
      "systemd-run",
      "--quiet",
      "--collect",
      "--no-block",
      "--remain-after-exit",
      fmt::format("--unit={}-order-{:08x}.service", name_, crc32c(systemd.unit)),
      "--description=Shutdown order for the tasks of " + options_.agent,
      "--property=BindsTo=" + unit(),
      "--property=Before=" + unit(),
      "--property=After=network.target network-online.target remote-fs.target",
      "--property=After=cluster-master.service " + escape_unit(systemd.unit),
      "true",
  }));
}

void TaskScope::release() {
  socket_.close();
  holder_.reset();
  state_ = State::released;
}

TaskScope::State TaskScope::update() {
  if (state_ == State::held) {
    const auto report = read_holder(holder_->output(), 0);
    if (report == scope_is_stopping) state_ = State::stopping;
    if (report == holder_has_exited) release();
  }
  if (state_ == State::stopping) ::send(socket_.get(), "", 1, MSG_NOSIGNAL | MSG_DONTWAIT);
  return state_;
}

}  // namespace cluster::agentlib
