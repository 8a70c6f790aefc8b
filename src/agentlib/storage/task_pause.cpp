#include "agentlib/storage/task_pause.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <map>

#include "agentlib/process/run_files.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {
namespace {

constexpr int pause_look_ms = 5;
constexpr int pause_looks_max = 2000;

// Returns everything that the tasks' supervisors have started, parents before their children. A
// process whose parent has ended becomes a child of the supervisor.
std::vector<pid_t> processes_of_tasks(const std::vector<std::string>& runs) {
  std::multimap<pid_t, pid_t> children;
  for (const pid_t pid : all_processes()) {
    if (const auto stat = stat_of(pid)) children.emplace(stat->parent, pid);
  }
  std::vector<pid_t> found;
  const auto add_children = [&](pid_t parent) {
    const auto [first, end] = children.equal_range(parent);
    for (auto child = first; child != end; ++child) found.push_back(child->second);
    children.erase(parent);
  };
  for (const std::string& run : runs) {
    const auto supervisor = decode_mark(read_file(run + "/" + supervisor_file).value_or(""));
    if (supervisor && is_alive(*supervisor)) add_children(supervisor->pid);
  }
  for (std::size_t i = 0; i < found.size(); ++i) add_children(found[i]);
  return found;
}

// True if none of its threads can run.
bool stands_still(pid_t pid) {
  DIR* threads = ::opendir(("/proc/" + std::to_string(pid) + "/task").c_str());
  if (threads == nullptr) return true;
  bool is_still = true;
  while (const dirent* entry = ::readdir(threads)) {
    const auto stat = entry->d_name[0] == '.' ? std::nullopt : stat_of(std::atoi(entry->d_name));
    is_still =
        is_still && (!stat || std::string_view("TtZX").find(stat->state) != std::string::npos);
  }
  ::closedir(threads);
  return is_still;
}

// Children go on first, so that no parent finds one stopped.
void continue_processes(const std::vector<std::string>& runs) {
  const std::vector<pid_t> all = processes_of_tasks(runs);
  for (auto pid = all.rbegin(); pid != all.rend(); ++pid) ::kill(*pid, SIGCONT);
}

std::string stop_processes(const std::vector<std::string>& runs) {
  // A process may have started another one before it stopped, so all must be found still at once.
  for (int look = 0, quiet = 0; look < pause_looks_max; ++look) {
    std::vector<pid_t> running = processes_of_tasks(runs);
    std::erase_if(running, stands_still);
    quiet = running.empty() ? quiet + 1 : 0;
    if (quiet == 2) return {};
    // A parent that waits in vfork stops only after its child has gone on for a moment.
    if (look % 100 == 99) continue_processes(runs);
    for (const pid_t pid : running) ::kill(pid, SIGSTOP);
    if (!running.empty()) ::poll(nullptr, 0, pause_look_ms);
  }
  return "a process of the task has not stopped within ten seconds; try again";
}

ino_t pid_namespace_of(pid_t pid) {
  struct stat info {};
  ::stat(("/proc/" + std::to_string(pid) + "/ns/pid").c_str(), &info);
  return info.st_ino;
}

// The commands of `exec` share the task's pid namespace, but do not descend from its supervisor.
void signal_exec_commands(const std::string& run, int number) {
  const auto task = decode_mark(read_file(run + "/" + started_file).value_or(""));
  const ino_t space = task && is_alive(*task) ? pid_namespace_of(task->pid) : 0;
  const ino_t own = pid_namespace_of(::getpid());
  if (space == 0 || own == 0 || space == own) return;
  const std::vector<pid_t> of_task = processes_of_tasks({run});
  for (const pid_t pid : all_processes()) {
    if (pid_namespace_of(pid) == space && std::ranges::count(of_task, pid) == 0)
      ::kill(pid, number);
  }
}

std::string pause_marker(const std::string& run) { return run + "/paused"; }
bool lacks_pause_marker(const std::string& run) {
  return ::access(pause_marker(run).c_str(), F_OK) != 0;
}

// The file names the process, because a command that restarts in place has the same directory.
constexpr const char* suspension_file = "suspended";
bool is_suspended(const std::string& run) {
  const auto mark = read_file(run + "/" + suspension_file);
  return mark && mark == read_file(run + "/" + started_file);
}

}  // namespace

std::string pause_tasks(const std::vector<std::string>& runs) {
  for (const std::string& run : runs) {
    const int marker = ::open(pause_marker(run).c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (marker < 0 && errno == ENOENT) return "a task is starting; try again";
    if (marker < 0) return "cannot write to " + run + ": " + std::strerror(errno);
    ::close(marker);
  }
  return stop_processes(runs);
}

bool are_paused(const std::vector<std::string>& runs) {
  return std::ranges::all_of(processes_of_tasks(runs), stands_still);
}

void resume_tasks(std::vector<std::string> runs) {
  std::erase_if(runs, lacks_pause_marker);
  std::erase_if(runs, [](const std::string& run) {
    if (!is_suspended(run)) return false;
    ::unlink(pause_marker(run).c_str());
    return is_suspended(run);  // A user who has resumed it meanwhile has left the rest to us.
  });
  if (runs.empty()) return;
  continue_processes(runs);
  for (const std::string& run : runs) ::unlink(pause_marker(run).c_str());
}

std::string set_suspended(const std::string& run, bool is_wanted) {
  std::string problem;
  if (is_wanted) {
    const int error =
        write_file(run, suspension_file, read_file(run + "/" + started_file).value_or(""), {});
    problem =
        error == 0 ? stop_processes({run}) : "cannot write to " + run + ": " + std::strerror(error);
    if (problem.empty()) return signal_exec_commands(run, SIGSTOP), problem;
  }
  // On a frozen file system, `unlink` blocks even if there is no such file.
  const std::string mark = run + "/" + suspension_file;
  if (::access(mark.c_str(), F_OK) != 0 || ::unlink(mark.c_str()) != 0) return problem;
  signal_exec_commands(run, SIGCONT);
  if (lacks_pause_marker(run)) continue_processes({run});
  return problem;
}

}  // namespace cluster::agentlib
