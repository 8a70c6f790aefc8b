#include "agentlib/process/process_mark.hpp"

#include <dirent.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <map>
#include <string_view>

#include "base/files/record_fields.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {

namespace {

// Identifies this pid namespace. A later container may get the same namespace number, but its first
// process started at another time.
std::string find_pid_space() {
  char space[64] = {};
  ssize_t size = ::readlink("/proc/self/ns/pid", space, sizeof space - 1);
  auto first = stat_of(1);
  if (size <= 0 || !first) return {};
  return std::string(space) + "/" + std::to_string(first->start_time);
}

// A process never changes its pid namespace.
const std::string& pid_space() {
  static const std::string space = find_pid_space();
  return space;
}

}  // namespace

const std::string& boot_id() {
  static const std::string id = [] {
    std::string text = read_file("/proc/sys/kernel/random/boot_id").value_or("unknown");
    while (!text.empty() && text.back() == '\n') text.pop_back();
    return text;
  }();
  return id;
}

std::optional<ProcessStat> stat_of(pid_t pid) {
  auto text = read_file("/proc/" + std::to_string(pid) + "/stat");
  if (!text) return std::nullopt;
  // The format is "pid (name) state parent group session ..."; the name may contain anything, even
  // ") ".
  std::size_t at = text->rfind(')');
  if (at == std::string::npos) return std::nullopt;
  std::string_view rest = std::string_view(*text).substr(at + 1);
  std::vector<std::string_view> fields;  // Starts with `state`, the third field.
  while (fields.size() < 20) {
    std::size_t first = rest.find_first_not_of(' ');
    if (first == std::string_view::npos) return std::nullopt;
    rest.remove_prefix(first);
    std::size_t end = std::min(rest.find(' '), rest.size());
    fields.push_back(rest.substr(0, end));
    rest.remove_prefix(end);
  }
  ProcessStat stat{.pid = pid, .state = fields[0][0]};
  if (!parse_number(fields[1], stat.parent) || !parse_number(fields[3], stat.session) ||
      !parse_number(fields[19], stat.start_time)) {
    return std::nullopt;
  }
  return stat;
}

std::vector<pid_t> all_processes() {
  std::vector<pid_t> all;
  DIR* directory = ::opendir("/proc");
  if (directory == nullptr) return all;
  while (const dirent* entry = ::readdir(directory)) {
    pid_t pid = 0;
    if (parse_number(std::string_view(entry->d_name), pid)) all.push_back(pid);
  }
  ::closedir(directory);
  return all;
}

ProcessMark mark_of(pid_t pid) {
  auto stat = stat_of(pid);
  return {.pid = pid,
          .start_time = stat ? stat->start_time : 0,
          .boot = boot_id(),
          .pid_space = pid_space()};
}

bool is_of_this_pid_space(const ProcessMark& mark) {
  if (mark.boot != boot_id()) return false;
  const std::string& space = pid_space();
  return mark.pid_space.empty() || space.empty() || mark.pid_space == space;
}

bool is_alive(const ProcessMark& mark) {
  auto stat = stat_of(mark.pid);
  return stat && mark.start_time != 0 && stat->start_time == mark.start_time &&
         is_of_this_pid_space(mark);
}

bool kill_cgroups(const std::vector<std::string>& directories) {
  bool was_empty = true;
  for (const std::string& directory : directories) {
    auto text = read_file(directory + "/cgroup.procs");
    if (!text) continue;
    std::string_view rest = *text;
    while (!rest.empty()) {
      std::size_t end = std::min(rest.find('\n'), rest.size());
      pid_t pid = 0;
      if (parse_number(rest.substr(0, end), pid) && pid > 0) {
        was_empty = false;
        ::kill(pid, SIGKILL);
      }
      rest.remove_prefix(std::min(end + 1, rest.size()));
    }
  }
  return was_empty;
}

// A process that waits for the disk dies only later, and keeps its children until then.
void kill_descendants(pid_t ancestor) {
  std::multimap<pid_t, pid_t> children;
  for (const pid_t pid : all_processes()) {
    if (const auto stat = stat_of(pid)) children.emplace(stat->parent, pid);
  }
  std::vector<pid_t> found{ancestor};
  for (std::size_t i = 0; i < found.size(); ++i) {
    while (const auto child = children.extract(found[i])) {
      if (child.mapped() == ::getpid()) continue;
      ::kill(child.mapped(), SIGKILL);
      found.push_back(child.mapped());
    }
  }
}

}  // namespace cluster::agentlib
