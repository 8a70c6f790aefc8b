#include "container/mapped_mounts.hpp"

#include <fcntl.h>
#include <linux/openat2.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "base/files/whole_file.hpp"
#include "container/unshifted_mounts.hpp"

namespace {

// The agent has resolved the path, so a symlink in it was put there afterwards.
int clone_mount_source(const cluster::agentlib::MountPlan& mount) {
  open_how how{};
  how.flags = O_PATH | O_CLOEXEC;
  how.resolve = RESOLVE_NO_SYMLINKS;
  const int source =
      static_cast<int>(::syscall(SYS_openat2, AT_FDCWD, mount.source.c_str(), &how, sizeof how));
  if (source < 0) return -1;
  const int tree =
      ::open_tree(source, "", OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_RECURSIVE | AT_EMPTY_PATH);
  ::close(source);
  return tree;
}

bool change_mounts(int tree, mount_attr change) {
  return ::mount_setattr(tree, "", AT_EMPTY_PATH | AT_RECURSIVE, &change, sizeof change) == 0;
}

}  // namespace

MappedMounts::~MappedMounts() {
  for (const int tree : trees_) {
    if (tree >= 0) ::close(tree);
  }
}

bool MappedMounts::open(std::string& problem) {
  for (const cluster::agentlib::MountPlan& mount : plan_.mounts) {
    trees_.push_back(mount.maps_ids ? clone_mount_source(mount) : -1);
    if (!mount.maps_ids) continue;
    mount_attr change{};
    change.attr_set =
        MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV | (mount.read_only ? MOUNT_ATTR_RDONLY : 0);
    change.propagation = MS_PRIVATE;  // Mounts below it must not appear on the machine.
    if (trees_.back() >= 0 && change_mounts(trees_.back(), change)) continue;
    problem = "could not take " + mount.source + " from the machine";
    return false;
  }
  if (!has_host_users(plan_)) return true;
  problem = "could not create the id mapping of its files";
  inverse_ids_ = cluster::agentlib::OwnedFile(open_inverse_ids(plan_));
  return static_cast<bool>(inverse_ids_);
}

void MappedMounts::map_to(pid_t process, int warnings) const {
  if (has_host_users(plan_)) return;
  for (std::size_t i = 0; i < trees_.size(); ++i) {
    if (trees_[i] < 0) continue;
    const int users =
        ::open(("/proc/" + std::to_string(process) + "/ns/user").c_str(), O_RDONLY | O_CLOEXEC);
    if (users < 0 || !map_mount_ids(trees_[i], users)) {
      const std::string why = std::strerror(errno);
      cluster::agentlib::write_all(
          warnings, "cluster: cannot map the ids of " + plan_.mounts[i].source + " (" + why +
                        "), so the task has only the permissions of other users there\n");
    }
    if (users >= 0) ::close(users);
  }
}
