#include "container/file_systems.hpp"

#include <fcntl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <string>
#include <string_view>

#include "base/files/owned_file.hpp"

using cluster::agentlib::MountPlan;

namespace {

bool set_mount_option(int system, const std::string& option) {
  const std::size_t equals = option.find('=');
  if (equals == option.npos) {
    return ::fsconfig(system, FSCONFIG_SET_FLAG, option.c_str(), nullptr, 0) == 0;
  }
  return ::fsconfig(system, FSCONFIG_SET_STRING, option.substr(0, equals).c_str(),
                    option.substr(equals + 1).c_str(), 0) == 0;
}

}  // namespace

int make_file_system(const MountPlan& mount, const LaunchReport& report) {
  const auto fail = [&](const std::string& detail) {
    if (mount.is_optional) return -1;
    report.fail(LaunchStep::container, "mount " + mount.type + " at " + mount.target + detail);
  };
  const cluster::agentlib::OwnedFile system(::fsopen(mount.type.c_str(), FSOPEN_CLOEXEC));
  if (!system) return fail("");
  set_mount_option(system.get(), "source=" + mount.type);  // Scripts search /proc/mounts for it.
  std::uint32_t attributes = MOUNT_ATTR_NOSUID;
  if (mount.type != "devpts") attributes |= MOUNT_ATTR_NODEV;
  if (mount.type != "tmpfs" || mount.no_exec) attributes |= MOUNT_ATTR_NOEXEC;
  if (mount.read_only) attributes |= MOUNT_ATTR_RDONLY;
  for (std::string_view rest = mount.options; !rest.empty();) {
    const std::string option(rest.substr(0, rest.find(',')));
    rest.remove_prefix(std::min(option.size() + 1, rest.size()));
    if (!set_mount_option(system.get(), option)) return fail(" with " + option);
  }
  if (::fsconfig(system.get(), FSCONFIG_CMD_CREATE, nullptr, nullptr, 0) != 0) return fail("");
  const int tree = ::fsmount(system.get(), FSMOUNT_CLOEXEC, attributes);
  return tree < 0 ? fail("") : tree;
}

// The container gets only the node, and no directory in which other nodes would work.
int copy_device_node(int tree, const MountPlan& mount, const LaunchReport& report) {
  constexpr const char* node = "/proc/node";
  struct stat info {};
  const bool is_made = ::fstat(tree, &info) == 0 &&
                       ::mount("tmpfs", "/proc", "tmpfs", MS_NOSUID, "size=4k") == 0 &&
                       ::mknod(node, info.st_mode, info.st_rdev) == 0 &&
                       ::chown(node, info.st_uid, info.st_gid) == 0 &&
                       ::chmod(node, info.st_mode & ACCESSPERMS) == 0;
  const int copy = is_made ? ::open_tree(AT_FDCWD, node, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC) : -1;
  if (copy < 0 || ::umount2("/proc", MNT_DETACH) != 0) {
    report.fail(LaunchStep::container, "create the device " + mount.target);
  }
  ::close(tree);
  return copy;
}
