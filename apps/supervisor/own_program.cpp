#include "own_program.hpp"

#include <fcntl.h>
#include <sys/mount.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <climits>
#include <string>

#include "base/files/owned_file.hpp"

void protect_own_program(char** arguments) {
  constexpr const char* own = "/proc/self/exe";
  struct statvfs system {};
  char link[PATH_MAX] = {};
  if (::geteuid() != 0 || ::statvfs(own, &system) != 0 || (system.f_flag & ST_RDONLY) != 0 ||
      ::readlink(own, link, sizeof link - 1) < 0) {
    return;
  }
  // With a mount of the whole directory, the process keeps its name.
  const std::string path = link;
  const std::size_t name = path.rfind('/') + 1;
  const cluster::agentlib::OwnedFile tree(::open_tree(
      AT_FDCWD, path.substr(0, name).c_str(), OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_RECURSIVE));
  mount_attr change{};
  change.attr_set = MOUNT_ATTR_RDONLY;
  change.propagation = MS_PRIVATE;
  if (::mount_setattr(tree.get(), "", AT_EMPTY_PATH | AT_RECURSIVE, &change, sizeof change) == 0)
    ::syscall(SYS_execveat, tree.get(), link + name, arguments, ::environ, 0);
}
