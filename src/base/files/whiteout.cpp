#include "base/files/whiteout.hpp"

#include <fcntl.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>

#include <cerrno>

#include "base/files/owned_file.hpp"

namespace cluster::agentlib {

namespace {

// Overlayfs reads this one in a user namespace, which every task with an image has.
constexpr const char* opaque_attribute = "user.overlay.opaque";
// The superuser can set this one on file systems that have no attributes for users.
constexpr const char* private_attribute = "trusted.overlay.opaque";

bool has_attribute(const std::string& path, const char* name) {
  char value = 0;
  return ::lgetxattr(path.c_str(), name, &value, 1) == 1 && value == 'y';
}

}  // namespace

bool is_whiteout(const struct stat& info) {
  return S_ISCHR(info.st_mode) && info.st_rdev == ::makedev(0, 0);
}

Result<void> make_opaque(int parent, const std::string& name) {
  OwnedFile directory(
      ::openat(parent, name.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  for (const char* attribute : {opaque_attribute, private_attribute}) {
    if (directory && ::fsetxattr(directory.get(), attribute, "y", 1, 0) == 0) return {};
    if (directory && errno == EOPNOTSUPP) continue;
    break;
  }
  const int code = errno;
  Error error = system_error("hide the lower contents of the directory " + name, code);
  if (code == EOPNOTSUPP) error.code = Errc::unsupported;
  return error;
}

bool is_opaque(const std::string& directory) {
  return has_attribute(directory, opaque_attribute) || has_attribute(directory, private_attribute);
}

bool can_mark_opaque(const std::string& directory) {
  return ::lsetxattr(directory.c_str(), opaque_attribute, "n", 1, 0) == 0;
}

}  // namespace cluster::agentlib
