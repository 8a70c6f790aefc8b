#include "agentlib/volumes/sync/tree_files.hpp"

#include <fcntl.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <tuple>

#include "agentlib/container/remove_tree.hpp"
#include "agentlib/container/subordinate_ids.hpp"

namespace cluster::agentlib {
namespace {

// A rootless agent replaces the ids that it does not have by its own.
bool mirror_owner(const struct stat& info, const std::string& to) {
  if (::lchown(to.c_str(), info.st_uid, info.st_gid) == 0) return true;
  if (!has_subordinate_ids()) {
    if (::geteuid() == 0) return false;
    std::ignore = ::lchown(to.c_str(), ::geteuid(), info.st_gid);  // It may be in that group.
    return true;
  }
  return errno == EINVAL && (::lchown(to.c_str(), info.st_uid, ::getegid()) == 0 ||
                             ::lchown(to.c_str(), ::geteuid(), info.st_gid) == 0 ||
                             ::lchown(to.c_str(), ::geteuid(), ::getegid()) == 0);
}

}  // namespace

bool set_portable_attributes(const std::string& path, const FileAttributes& wanted) {
  for (const auto& [name, value] : portable_attributes(path)) {
    if (!wanted.contains(name) && ::lremovexattr(path.c_str(), name.c_str()) != 0) return false;
  }
  // ACLs come last, because they may take away the permission to set the others.
  return std::all_of(wanted.rbegin(), wanted.rend(), [&](const auto& one) {
    return !is_portable_attribute(one.first) ||
           ::lsetxattr(path.c_str(), one.first.c_str(), one.second.data(), one.second.size(), 0) ==
               0 ||
           (errno == EINVAL && has_subordinate_ids());  // The ACL names another account.
  });
}

std::vector<std::string> uncopied_properties(int file) {
  std::vector<std::string> lost;
  if (::flistxattr(file, nullptr, 0) <= 0) return lost;
  std::string names(XATTR_LIST_MAX, '\0');
  const ssize_t end = ::flistxattr(file, names.data(), names.size());
  for (ssize_t at = 0; at < end;) {
    const std::string_view name = names.c_str() + at;
    at += std::ssize(name) + 1;
    if (name == "security.capability") lost.emplace_back("file capabilities");
    if (name.starts_with("trusted.")) lost.emplace_back("trusted.* attributes");
  }
  return lost;
}

bool mirror_metadata(const struct stat& info, const std::string& to) {
  if (!mirror_owner(info, to)) return false;
  if (!S_ISLNK(info.st_mode) && ::chmod(to.c_str(), info.st_mode & ALLPERMS) != 0) return false;
  const timespec times[] = {info.st_atim, info.st_mtim};
  return ::utimensat(AT_FDCWD, to.c_str(), times, AT_SYMLINK_NOFOLLOW) == 0;
}

off_t end_of_hole(int file, off_t offset, off_t size) {
  const off_t data = ::lseek(file, offset, SEEK_DATA);
  if (data >= 0) return data;
  return errno == ENXIO ? size : offset;
}

bool read_padded(int file, off_t offset, std::string& buffer) {
  for (std::size_t done = 0; done < buffer.size();) {
    const std::size_t rest = buffer.size() - done;
    const ssize_t count = ::pread(file, &buffer[done], rest, offset + static_cast<off_t>(done));
    if (count < 0) return false;
    if (count == 0) buffer.replace(done, rest, rest, '\0');
    done += count == 0 ? rest : static_cast<std::size_t>(count);
  }
  return true;
}

bool has_only_zeros(std::string_view block) {
  return block.front() == '\0' && block.substr(1) == block.substr(0, block.size() - 1);
}

bool remove_mirrored(const std::string& path) {
  return ::unlink(path.c_str()) == 0 || remove_tree(path);
}

}  // namespace cluster::agentlib
