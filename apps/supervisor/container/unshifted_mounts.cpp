#include "container/unshifted_mounts.hpp"

#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "agentlib/container/ids.hpp"
#include "container/new_namespaces.hpp"

int open_inverse_ids(const cluster::agentlib::ContainerPlan& plan) {
  const pid_t supervisor = ::getpid();
  const pid_t holder = clone_process(CLONE_NEWUSER);
  if (holder < 0) return -1;
  if (holder == 0) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() == supervisor) ::pause();
    ::_exit(0);
  }
  const std::string path = "/proc/" + std::to_string(holder) + "/ns/user";
  const int ids = write_id_maps(holder, reverse_ids(plan.users), reverse_ids(plan.groups))
                      ? ::open(path.c_str(), O_RDONLY | O_CLOEXEC)
                      : -1;
  const int error = errno;
  ::kill(holder, SIGKILL);
  ::waitpid(holder, nullptr, 0);
  errno = error;
  return ids;
}

bool map_mount_ids(int tree, int user_namespace) {
  mount_attr change{};
  change.attr_set = MOUNT_ATTR_IDMAP;
  change.userns_fd = static_cast<unsigned>(user_namespace);
  return ::mount_setattr(tree, "", AT_EMPTY_PATH | AT_RECURSIVE, &change, sizeof change) == 0;
}

bool park_mounts(const std::vector<int>& trees, const std::string& place) {
  if (::mount("none", place.c_str(), "tmpfs", 0, nullptr) != 0) return false;
  return std::ranges::all_of(trees, [&](int tree) {
    const std::string path = place + "/" + std::to_string(tree);
    return ::mkdir(path.c_str(), 0700) == 0 &&
           ::move_mount(tree, "", AT_FDCWD, path.c_str(), MOVE_MOUNT_F_EMPTY_PATH) == 0;
  });
}
