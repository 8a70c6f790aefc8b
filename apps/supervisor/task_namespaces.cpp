#include "task_namespaces.hpp"

#include <fcntl.h>
#include <linux/nsfs.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

void TaskNamespaces::clear() {
  for (const Namespace& one : namespaces_) ::close(one.file);
  namespaces_.clear();
  for (int* file : {&root_, &outer_}) {
    if (*file >= 0) ::close(*file);
    *file = -1;
  }
}

// The containers of a task share a network, which may belong to a user namespace around theirs.
void TaskNamespaces::find_outer() {
  struct stat own {};
  for (const Namespace& one : namespaces_) {
    if (one.kind == CLONE_NEWUSER) ::fstat(one.file, &own);
    if (one.kind != CLONE_NEWNET) continue;
    struct stat of_network {};
    outer_ = ::ioctl(one.file, NS_GET_USERNS);
    if (outer_ < 0 || (::fstat(outer_, &of_network) == 0 && of_network.st_ino != own.st_ino))
      return;
    ::close(outer_);
    outer_ = -1;
  }
}

bool TaskNamespaces::open(pid_t process, bool only_network) {
  struct Known {
    const char* name;
    int kind;
  };
  // A user namespace comes first: joining it gives an ordinary user the right to join the others.
  constexpr Known known[] = {{"user", CLONE_NEWUSER}, {"cgroup", CLONE_NEWCGROUP},
                             {"ipc", CLONE_NEWIPC},   {"uts", CLONE_NEWUTS},
                             {"net", CLONE_NEWNET},   {"pid", CLONE_NEWPID},
                             {"mnt", CLONE_NEWNS}};
  const std::string directory = "/proc/" + std::to_string(process);
  const bool is_root = ::geteuid() == 0;
  clear();
  bool changes_root = false;
  for (const Known& one : known) {
    if (only_network && one.kind != CLONE_NEWNET && (is_root || one.kind != CLONE_NEWUSER))
      continue;
    struct stat own {};
    struct stat of_task {};
    const std::string path = directory + "/ns/" + one.name;
    if (::stat((std::string("/proc/self/ns/") + one.name).c_str(), &own) != 0) continue;
    if (::stat(path.c_str(), &of_task) != 0) return false;
    if (own.st_ino == of_task.st_ino) continue;
    const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
    if (file < 0) return false;
    namespaces_.push_back({one.kind, file});
    changes_root = changes_root || one.kind == CLONE_NEWNS;
  }
  if (!is_root) find_outer();
  if (!changes_root) return true;
  root_ = ::open((directory + "/root").c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC);
  return root_ >= 0;
}

void TaskNamespaces::ignore_chroot() {
  if (root_ >= 0) ::close(root_);
  root_ = -1;
}

bool TaskNamespaces::join(int kind) {
  for (const Namespace& one : namespaces_) {
    if (one.kind == kind && ::setns(one.file, kind) != 0) return false;
  }
  return true;
}

bool TaskNamespaces::join_first() {
  if (outer_ >= 0) {
    if (::setns(outer_, CLONE_NEWUSER) != 0 || !join(CLONE_NEWNET)) return false;
    std::erase_if(namespaces_, [](const Namespace& one) { return one.kind == CLONE_NEWNET; });
  }
  return (::geteuid() == 0 || join(CLONE_NEWUSER)) && join(CLONE_NEWPID);
}

bool TaskNamespaces::join_rest() {
  bool has_joined_user = false;
  for (const Namespace& one : namespaces_) {
    if (one.kind == CLONE_NEWPID) continue;
    if (one.kind == CLONE_NEWUSER) {
      has_joined_user = true;
    } else if (::setns(one.file, one.kind) != 0) {
      return false;
    }
  }
  if (root_ >= 0 && (::fchdir(root_) != 0 || ::chroot(".") != 0)) return false;
  // Root joins the user namespace last, because it has fewer rights afterwards. An ordinary user
  // has joined it already, and the kernel refuses a second time with EINVAL.
  return !has_joined_user || join(CLONE_NEWUSER) || errno == EINVAL;
}
