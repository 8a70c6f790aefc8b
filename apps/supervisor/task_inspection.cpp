#include "task_inspection.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <set>
#include <vector>

#include "agentlib/storage/task_pause.hpp"
#include "base/files/whole_file.hpp"

using namespace cluster::agentlib;

namespace {

int fail_inspection(const std::string& why) { return write_all(2, why), 1; }

// The task controls its writable layer, so no link in it is followed.
int open_layer_directory(int parent, const std::string& name) {
  return ::openat(parent, name.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

bool hides_lower_layers(int directory) {
  char value = 0;
  for (const char* name : {"user.overlay.opaque", "trusted.overlay.opaque"}) {
    if (::fgetxattr(directory, name, &value, 1) == 1 && value == 'y') return true;
  }
  return false;
}

bool is_deletion_mark(const struct stat& info) {
  return S_ISCHR(info.st_mode) && info.st_rdev == 0;
}

void add_entry_names(int directory, std::set<std::string>& names) {
  DIR* const entries = ::fdopendir(open_layer_directory(directory, "."));
  if (entries == nullptr) return;
  while (const dirent* entry = ::readdir(entries)) names.insert(entry->d_name);
  ::closedir(entries);
  names.erase(".");
  names.erase("..");
}

// These are the open directories of one path in the image's layers, the highest first.
using LowerDirectories = std::vector<int>;

bool is_in_image(const LowerDirectories& lower, const std::string& name) {
  for (const int layer : lower) {
    if (struct stat info{}; ::fstatat(layer, name.c_str(), &info, AT_SYMLINK_NOFOLLOW) == 0)
      return !is_deletion_mark(info);
  }
  return false;
}

LowerDirectories descend_layers(const LowerDirectories& lower, const std::string& name) {
  LowerDirectories inner;
  for (const int layer : lower) {
    const int directory = open_layer_directory(layer, name);
    if (directory >= 0) inner.push_back(directory);
    if (directory < 0 ? errno != ENOENT : hides_lower_layers(directory)) break;
  }
  return inner;
}

struct ChangeLister {
  std::set<std::string> mount_points{};  // The supervisor creates these and their parents.
  std::string output{};
  std::string problem{};

  bool is_mount_path(const std::string& path) const {
    const auto next = mount_points.lower_bound(path + "/");
    return next != mount_points.end() && next->starts_with(path + "/");
  }

  void list(int upper, const LowerDirectories& lower, const std::string& prefix, bool is_replaced) {
    std::set<std::string> names;
    add_entry_names(upper, names);
    is_replaced = is_replaced || hides_lower_layers(upper);
    for (const int layer : is_replaced ? lower : LowerDirectories()) add_entry_names(layer, names);
    for (const std::string& name : names) {
      const std::string path = prefix + "/" + name;
      struct stat info {};
      const bool exists = ::fstatat(upper, name.c_str(), &info, AT_SYMLINK_NOFOLLOW) == 0 &&
                          !is_deletion_mark(info);
      const bool existed = is_in_image(lower, name);
      if (!exists && !existed) continue;
      const std::size_t begin = output.size();
      output += path + '\0' + (!exists ? "deleted" : existed ? "changed" : "added") + '\0';
      const std::size_t end = output.size();
      if (S_ISDIR(info.st_mode)) {
        errno = ENAMETOOLONG;
        const int directory = path.size() < PATH_MAX ? open_layer_directory(upper, name) : -1;
        if (directory < 0 && errno != ENOENT) problem = path + ": " + std::strerror(errno);
        if (directory < 0) continue;
        const LowerDirectories inner = descend_layers(lower, name);
        list(directory, inner, path, is_replaced);
        std::ranges::for_each(inner, ::close);
        ::close(directory);
      }
      if (output.size() == end && is_mount_path(path)) output.resize(begin);
    }
  }
};

}  // namespace

int list_processes(const LaunchOrder& order) {
  if (!order.container || order.container->layers.empty())
    return fail_inspection("the task has no image");
  for (const pid_t pid : all_processes()) {
    const auto read = [&](const char* name) {
      return read_file("/proc/" + std::to_string(pid) + name).value_or("");
    };
    const std::string stat = read("/stat");
    const std::string status = read("/status");
    const std::size_t name_end = stat.rfind(')');
    const std::size_t user = status.find("\nUid:");
    long parent = 0;
    long ticks[2] = {};
    if (pid == ::getpid() || name_end == stat.npos || user == status.npos ||
        std::sscanf(&stat[name_end], ") %*c %ld %*s %*s %*s %*s %*s %*s %*s %*s %*s %ld %ld",
                    &parent, &ticks[0], &ticks[1]) != 3)
      continue;
    std::string command = read("/cmdline");
    command.resize(command.find_last_not_of('\0') + 1);
    if (command.empty()) command = "[" + stat.substr(0, name_end).substr(stat.find('(') + 1) + "]";
    std::ranges::replace(command, '\0', ' ');
    std::string row;
    for (const long number : {long{pid}, parent, std::atol(&status[user + 5]),
                              (ticks[0] + ticks[1]) * 1000 / ::sysconf(_SC_CLK_TCK)})
      row += std::to_string(number) + '\0';
    if (write_all(1, row + command + '\0') != 0) return 1;
  }
  return 0;
}

int list_file_changes(const LaunchOrder& order) {
  if (!order.container || order.container->upper.empty())
    return fail_inspection("the task has no image, or its agent cannot use overlayfs");
  const ContainerPlan& plan = *order.container;
  ChangeLister lister;
  if (plan.has_own_system_files) lister.mount_points = {"/.dockerenv/", "/etc/mtab/"};
  for (const MountPlan& mount : plan.mounts) lister.mount_points.insert(mount.target + "/");
  for (const LinkPlan& link : plan.links) lister.mount_points.insert(link.target + "/");
  for (const SecretPlace& secret : order.secrets) lister.mount_points.insert(secret.file + "/");
  LowerDirectories lower;
  for (const std::string& layer : plan.layers)
    lower.insert(lower.begin(), open_layer_directory(AT_FDCWD, layer + "/."));
  const int upper = open_layer_directory(AT_FDCWD, plan.upper);
  if (upper < 0 || std::ranges::count(lower, -1) > 0)
    return fail_inspection(std::string("cannot open the task's layers: ") + std::strerror(errno));
  lister.list(upper, lower, "", false);
  if (!lister.problem.empty()) return fail_inspection(lister.problem);
  return write_all(1, lister.output) == 0 ? 0 : 1;
}

int suspend_task(const std::string& run, bool is_wanted) {
  const std::string problem = set_suspended(run, is_wanted);
  return problem.empty() ? 0 : fail_inspection(problem);
}
