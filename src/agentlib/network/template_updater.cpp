#include "agentlib/network/template_updater.hpp"

#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdint>
#include <cstring>
#include <filesystem>
#include <optional>
#include <system_error>
#include <thread>
#include <utility>

#include "agentlib/process/task_directory.hpp"
#include "agentlib/process/task_process.hpp"
#include "agentlib/templates/template_files.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/whole_file.hpp"
#include "base/task/container_selection.hpp"
#include "base/task/task_template.hpp"

namespace cluster::agentlib {
namespace {

// How long an update waits for readers: of all files together, and at least of each one.
constexpr std::chrono::seconds reader_wait_max{1};
constexpr std::chrono::milliseconds reader_wait_min{10};

// Takes a write lease, which the kernel grants while nobody else has the file open, and during
// which `open` waits. Gives up at `until`, because a program may keep its file open.
void exclude_readers(int file, std::chrono::steady_clock::time_point until) {
  // A reader that waits causes a signal, and the default SIGIO would end this process.
  if (::fcntl(file, F_SETSIG, SIGURG) != 0) return;
  while (::fcntl(file, F_SETLEASE, F_WRLCK) != 0) {
    if (errno != EAGAIN || std::chrono::steady_clock::now() >= until) return;
    std::this_thread::sleep_for(std::chrono::microseconds(200));
  }
  ::fcntl(file, F_SETOWN, 0);
}

// Changes the file in place, because one that is mounted cannot be replaced. Returns 0 or an errno.
int overwrite(const std::string& path, const std::string& text,
              std::chrono::steady_clock::time_point wait_until) {
  const OwnedFile file(::open(path.c_str(), O_WRONLY | O_CLOEXEC | O_NOFOLLOW));
  if (!file) return errno;
  const auto size = static_cast<off_t>(text.size());
  // On a full disk the old contents must stay whole.
  if (::fallocate(file.get(), FALLOC_FL_KEEP_SIZE, 0, size) != 0 && errno == ENOSPC) return ENOSPC;
  exclude_readers(file.get(), wait_until);
  int failed = write_all(file.get(), text);
  if (failed == 0 && ::ftruncate(file.get(), size) != 0) failed = errno;
  ::fcntl(file.get(), F_SETLEASE, F_UNLCK);  // A forked child may still share the descriptor.
  return failed;
}

bool is_in_signal_mask(const std::string& process, std::string_view mask, int signal) {
  const std::string status = read_file(process + "/status").value_or(std::string());
  const std::size_t at = status.find(mask);
  if (at == status.npos) return false;
  const std::uint64_t signals = std::strtoull(status.c_str() + at + mask.size(), nullptr, 16);
  return (signals >> (signal - 1) & 1) != 0;
}

// Most signals kill a program that has not prepared for them, as one that has just started. It is
// prepared if it has a handler, or blocks the signal to take it with `sigwait` or `signalfd`.
bool waits_for(pid_t program, int signal) {
  const std::string process = "/proc/" + std::to_string(program);
  if (is_in_signal_mask(process, "SigCgt:", signal)) return true;
  // During `sigwait` the kernel does not show the awaited signals as blocked.
  if (read_file(process + "/wchan").value_or("").find("sigtimedwait") != std::string::npos ||
      read_file(process + "/syscall")
          .value_or("")
          .starts_with(std::to_string(SYS_rt_sigtimedwait) + " ")) {
    return true;
  }
  if (!is_in_signal_mask(process, "SigBlk:", signal)) return false;
  // Shells block all signals for a moment while they start a command.
  std::this_thread::sleep_for(std::chrono::milliseconds(20));
  return is_in_signal_mask(process, "SigBlk:", signal);
}

bool send_to(const ProcessMark& process, int signal) {
  const OwnedFile pidfd(open_pidfd(process.pid));
  // After the descriptor is open, the number cannot be reused.
  if (!pidfd || !is_alive(process)) return false;
  send_signal(pidfd.get(), signal);
  return true;
}

}  // namespace

TemplateUpdater::TemplateUpdater(std::string agent_directory, Logger logger)
    : directory_(std::move(agent_directory)),
      logger_(std::move(logger)),
      services_(service_files_directory(directory_)) {}

bool TemplateUpdater::apply(const wire::InstanceRows& instances) {
  // An agent that starts again may have missed changes, and begins with the whole list.
  const bool has_changed = !services_.update(instances).empty();
  if (std::exchange(has_unwritten_, false) || has_changed || !instances.is_change) {
    readers_until_ = Clock::now() + reader_wait_max;
    std::error_code error;
    const std::filesystem::directory_iterator end;
    for (std::filesystem::directory_iterator framework(tasks_directory(directory_), error);
         !error && framework != end; framework.increment(error)) {
      std::error_code inner;
      for (std::filesystem::directory_iterator task(framework->path(), inner);
           !inner && task != end; task.increment(inner)) {
        update(task->path().string() + "/run");
      }
    }
  }
  send_signals();
  end_tasks();
  return services_.is_complete() && !has_unwritten_ && signals_.empty() && endings_.empty();
}

void TemplateUpdater::update(const std::string& run) {
  const std::string directory = templates_directory(run);
  const auto order = read_order(directory);
  if (!order) return;  // It has no templates.
  const auto settings =
      parse_task_settings(read_file(directory + "/settings").value_or(std::string()));
  if (!settings) return;  // They are being written.
  // An earlier agent may have told the task to end, without waiting until it did.
  std::string restarts_because = why_restarted(run);
  for (std::size_t i = 0; i < settings->templates.size(); ++i) {
    const ConfigTemplate& one = settings->templates[i];
    const std::string path = directory + "/" + std::to_string(i);
    const auto before = read_file(path);
    const auto text =
        fill_template(one.text, *order, service_files_directory(directory_), settings->project);
    if (!text) {
      logger_.warning("a task keeps a file that cannot be made again", "sandbox", order->sandbox,
                      "path", one.path, "why", text.error().context);
      continue;
    }
    if (!before || *before == *text) continue;
    if (const int failed =
            overwrite(path, *text, std::max(readers_until_, Clock::now() + reader_wait_min))) {
      has_unwritten_ = true;
      logger_.warning("a file of a task cannot be written", "path", path, "why",
                      std::strerror(failed));
      continue;
    }
    logger_.info("a file of a task has changed", "sandbox", order->sandbox, "path", one.path,
                 "then", one.on_change);
    if (one.on_change == "restart") restarts_because = one.path + " has changed";
    if (const auto number = signal_of_change(one.on_change)) {
      if (selects_container(one.containers, main_container))
        signals_.insert({.run = run, .number = *number});
      for (const std::string& name : one.containers) {
        if (name != main_container)
          signals_.insert({.run = container_directory(run, name), .number = *number});
      }
    }
  }
  if (!restarts_because.empty()) restart(run, *order, restarts_because);
}

void TemplateUpdater::restart(const std::string& run, const LaunchOrder& order,
                              const std::string& why) {
  const auto supervisor = read_mark(run, supervisor_file);
  // A program that has not started yet reads the new file.
  const bool is_running = supervisor && read_mark(run, started_file) && !read_end(run);
  const auto known = endings_.find(run);
  if (!is_running || (known != endings_.end() && known->second.supervisor == *supervisor)) return;
  if (const int failed = write_file(templates_directory(run), "restart", why, {})) {
    return logger_.warning("a task with a new file does not start again", "run", run, "why",
                           std::strerror(failed));
  }
  if (!send_to(*supervisor, terminate_signal)) return;
  endings_[run] = {.supervisor = *supervisor,
                   .destroy_at = Clock::now() + std::chrono::milliseconds(order.stop_grace_ms)};
}

void TemplateUpdater::send_signals() {
  std::erase_if(signals_, [](const Signal& signal) {
    const auto program = read_mark(signal.run, started_file);
    // One that starts later reads the new file.
    if (!program || !is_alive(*program)) return true;
    const auto order = read_order(signal.run);
    const ProcessMark command = order ? mark_of(command_process(*order, program->pid)) : *program;
    return waits_for(command.pid, signal.number) && send_to(command, signal.number);
  });
}

void TemplateUpdater::end_tasks() {
  std::erase_if(endings_, [](const auto& one) {
    const Ending& ending = one.second;
    if (!is_alive(ending.supervisor)) return true;
    return Clock::now() >= ending.destroy_at && send_to(ending.supervisor, destroy_signal);
  });
}

}  // namespace cluster::agentlib
