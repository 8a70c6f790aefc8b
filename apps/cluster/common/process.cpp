#include "process.hpp"

#include <fmt/format.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <filesystem>
#include <sstream>

#include "input_file.hpp"
#include "system.hpp"
#include "text.hpp"

// The header of glibc 2.36 lacks the declaration for C++.
extern "C" {
#include <sys/pidfd.h>
}

namespace cluster::app {
namespace {

namespace fs = std::filesystem;
using Clock = std::chrono::steady_clock;

// Returns "" if the process is gone.
std::string read_proc_file(pid_t pid, const char* name) {
  auto bytes = read_bytes(fmt::format("/proc/{}/{}", pid, name));
  return bytes ? *std::move(bytes) : std::string();
}

struct ProcessStat {
  char state = 0;
  std::uint64_t start_time = 0;
};

std::optional<ProcessStat> stat_of(pid_t pid) {
  const std::string text = read_proc_file(pid, "stat");
  std::istringstream fields(text.substr(text.rfind(')') + 1));  // The name may contain anything.
  ProcessStat stat;
  fields >> stat.state;
  std::string skipped;
  for (int field = 4; field < 22; ++field) fields >> skipped;
  return fields >> stat.start_time ? std::optional(stat) : std::nullopt;
}

// Returns a descriptor for exactly this process, even if it is a zombie, or -1 if it is gone.
int open_process(const Process& process) {
  int descriptor = process.pid > 0 ? ::pidfd_open(process.pid, 0) : -1;
  if (descriptor < 0) return -1;
  auto stat = stat_of(process.pid);
  if (stat && stat->start_time == process.start_time) return descriptor;
  ::close(descriptor);
  return -1;
}

std::string command_line_of(pid_t pid) { return read_proc_file(pid, "cmdline"); }

// Returns the first argument in a command line, or an empty text.
std::string command_in(const std::string& line) {
  const std::size_t at = std::min(line.find('\0'), line.size());
  return at == line.size() ? "" : std::string(line.c_str() + at + 1);
}

std::optional<FileId> id_of(const fs::path& path) {
  struct stat status {};
  if (::stat(path.c_str(), &status) != 0) return std::nullopt;
  return FileId{status.st_dev, status.st_ino};
}

// Returns the file behind a descriptor in /proc; none for sockets and pipes.
std::optional<PlacedFile> file_behind(const fs::path& descriptor) {
  // The kernel remembers by which name the file was opened, and follows moves.
  std::error_code ignored;
  const fs::path path = fs::read_symlink(descriptor, ignored);
  if (!path.is_absolute()) return std::nullopt;
  const auto id = id_of(descriptor);
  const auto folder = id_of(path.parent_path());
  return id && folder ? std::optional(PlacedFile{*id, *folder}) : std::nullopt;
}

// Returns the files that the process has open. None if the system hides them.
std::optional<std::set<PlacedFile>> open_files_of(pid_t pid) {
  std::error_code failure;
  fs::directory_iterator file(fmt::format("/proc/{}/fd", pid), failure);
  if (failure) return std::nullopt;
  std::set<PlacedFile> files;
  // Uses error codes instead of exceptions, because the process may end meanwhile.
  for (; !failure && file != fs::directory_iterator(); file.increment(failure)) {
    if (const auto placed = file_behind(file->path())) files.insert(*placed);
  }
  return files;
}

}  // namespace

bool has_file_open_in(const Process& process, const std::string& directory) {
  const auto folder = id_of(directory);
  const auto files = open_files_of(process.pid);
  return folder && files && std::any_of(files->begin(), files->end(), [&](const PlacedFile& file) {
           return file.folder == *folder;
         });
}

bool is_called_with(const Process& process, const std::string& directory) {
  const auto named = id_of(command_in(command_line_of(process.pid)));
  return named && named == id_of(directory);
}

std::optional<std::uint64_t> start_time_of(pid_t pid) {
  auto stat = stat_of(pid);
  if (!stat || stat->state == 'Z' || stat->state == 'X') return std::nullopt;
  return stat->start_time;
}

DaemonProcesses::DaemonProcesses() {
  std::error_code unlisted;
  for (const auto& listed : std::filesystem::directory_iterator("/proc", unlisted)) {
    const auto id = parse_whole_number(listed.path().filename().string(), 1, INT32_MAX);
    if (!id) continue;
    const auto pid = static_cast<pid_t>(*id);
    const std::string line = command_line_of(pid);
    Entry entry{.process = {.pid = pid}, .command = command_in(line)};
    // Until a new process runs its program, it has its parent's command line, and then none.
    entry.is_starting = line.empty() || entry.command == "up" || entry.command == "down";
    if (entry.is_starting) {
      const auto output = file_behind(fmt::format("/proc/{}/fd/1", pid));
      if (!output || pid == ::getpid()) continue;
      entry.files = {*output};
    } else if (entry.command == "master" || entry.command == "agent") {
      if (read_proc_file(pid, "comm") == "cluster-files\n") continue;  // A helper of an agent.
      auto files = open_files_of(pid);
      entry.is_hidden = !files;
      if (files) entry.files = *std::move(files);
    } else {
      continue;
    }
    auto started = start_time_of(pid);
    if (!started) continue;
    entry.process.start_time = *started;
    entries_.push_back(std::move(entry));
  }
}

std::optional<Process> DaemonProcesses::find(const std::string& command,
                                             const std::vector<std::string>& files,
                                             const Process& recorded) const {
  std::vector<PlacedFile> wanted;
  for (const std::string& file : files) {
    const auto id = id_of(file);
    const auto folder = id_of(fs::path(file).parent_path());
    if (id && folder) wanted.push_back({*id, *folder});
  }
  for (const Entry& entry : entries_) {
    if (entry.command != command && !entry.is_starting) continue;
    const bool is_recorded =
        entry.process.pid == recorded.pid && entry.process.start_time == recorded.start_time;
    const bool has_file = std::any_of(wanted.begin(), wanted.end(), [&](const PlacedFile& one) {
      return entry.files.contains(one);
    });
    if (has_file || (entry.is_hidden && is_recorded)) return entry.process;
  }
  return std::nullopt;
}

bool is_alive(const Process& process) {
  return process.pid > 0 && start_time_of(process.pid) == process.start_time;
}

Result<Process> spawn_detached(const std::vector<std::string>& arguments,
                               const std::string& directory, const std::string& log_file) {
  std::error_code failure;
  std::vector<std::string> command{fs::read_symlink("/proc/self/exe", failure).string()};
  if (failure) return Error{Errc::failed, "cannot find this program: " + failure.message()};
  command.insert(command.end(), arguments.begin(), arguments.end());
  const auto pid =
      start_program(std::move(command), Detachment{.directory = directory, .log_file = log_file});
  if (!pid) return pid.error();
  return Process{.pid = *pid, .start_time = start_time_of(*pid).value_or(0)};
}

void send_signal(const Process& process, int signal) {
  int descriptor = open_process(process);
  if (descriptor < 0) return;
  ::pidfd_send_signal(descriptor, signal, nullptr, 0);
  ::close(descriptor);
}

std::vector<Process> wait_for_end(std::vector<Process> processes, Clock::time_point until) {
  std::vector<Process> left;
  for (const Process& process : processes) {
    int descriptor = open_process(process);
    if (descriptor < 0) continue;
    pollfd file{descriptor, POLLIN, 0};
    int ready = 0;
    do {
      auto rest = std::chrono::duration_cast<std::chrono::milliseconds>(until - Clock::now());
      ready = ::poll(&file, 1, static_cast<int>(std::max<std::int64_t>(0, rest.count())));
    } while (ready < 0 && errno == EINTR);
    ::close(descriptor);
    if (ready == 0) left.push_back(process);
  }
  return left;
}

std::size_t end_all(const std::vector<Process>& processes, Duration timeout) {
  auto left = wait_for_end(processes, std::chrono::steady_clock::now() + timeout);
  for (const Process& process : left) send_signal(process, SIGKILL);
  wait_for_end(left, std::chrono::steady_clock::now() + timeout);
  return left.size();
}

}  // namespace cluster::app
