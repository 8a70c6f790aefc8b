#include "container/machine_cgroups.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <map>
#include <string>

namespace {

constexpr const char* machine_cgroups = "/sys/fs/cgroup";

// Adds a mount of each subdirectory by its path, or -1 for those that lead to the cgroups.
bool clone_subdirectories(const std::string& directory, std::map<std::string, int>& trees) {
  DIR* const entries = ::opendir(directory.c_str());
  if (entries == nullptr) return false;
  while (const dirent* entry = ::readdir(entries)) {
    if (entry->d_type != DT_DIR || entry->d_name[0] == '.') continue;
    const std::string path = directory + "/" + entry->d_name;
    constexpr unsigned flags = OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_RECURSIVE | AT_NO_AUTOMOUNT;
    const bool is_omitted = path == "/sys/fs" || path == machine_cgroups;
    trees[path] = is_omitted ? -1 : ::open_tree(AT_FDCWD, path.c_str(), flags);
  }
  ::closedir(entries);
  return true;
}

// Replaces /sys by a read-only tmpfs with mounts of its other directories.
bool rebuild_sys() {
  constexpr unsigned long flags = MS_NOSUID | MS_NODEV | MS_NOEXEC;
  std::map<std::string, int> trees;
  if (!clone_subdirectories("/sys", trees) || !clone_subdirectories("/sys/fs", trees) ||
      ::umount2("/sys", MNT_DETACH) != 0 ||
      ::mount("tmpfs", "/sys", "tmpfs", flags, "mode=755,size=4k") != 0) {
    return false;
  }
  for (const auto& [path, tree] : trees) {
    if (::mkdir(path.c_str(), 0755) != 0) return false;
    if (tree < 0) continue;
    if (::move_mount(tree, "", AT_FDCWD, path.c_str(), MOVE_MOUNT_F_EMPTY_PATH) != 0) return false;
    ::close(tree);
  }
  return ::mount(nullptr, "/sys", nullptr, MS_REMOUNT | MS_BIND | MS_RDONLY | flags, nullptr) == 0;
}

}  // namespace

void remove_machine_cgroups(const LaunchReport& report) {
  // An image may have a link here, which must not be followed.
  struct stat sys {};
  if (::lstat("/sys", &sys) != 0 || !S_ISDIR(sys.st_mode)) return;
  struct statfs system {};
  if (::statfs(machine_cgroups, &system) != 0 || system.f_type == SYSFS_MAGIC) return;
  // In a user namespace, the kernel does not separate mounts that came from the machine.
  if (::umount2(machine_cgroups, MNT_DETACH) == 0 || rebuild_sys()) return;
  report.fail(LaunchStep::container, "remove the machine's cgroups from its /sys");
}
