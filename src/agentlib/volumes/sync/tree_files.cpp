#include "agentlib/volumes/sync/tree_files.hpp"

#include <fcntl.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <tuple>

#include "agentlib/container/remove_tree.hpp"
#include "agentlib/container/subordinate_ids.hpp"
#include "agentlib/files/file_capabilities.hpp"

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

bool is_privileged_attribute(const std::string& name) {
  // XFS shows ACLs once more under names of its own.
  return name == capabilities_attribute ||
         (name.starts_with("trusted.") && !name.starts_with("trusted.SGI_"));
}

bool is_volume_attribute(const std::string& name) {
  return is_portable_attribute(name) || is_privileged_attribute(name);
}

bool mirror_attribute(const std::string& path, const std::string& name, const std::string& value) {
  const auto set = [&](const std::string& bytes) {
    return ::lsetxattr(path.c_str(), name.c_str(), bytes.data(), bytes.size(), 0) == 0;
  };
  if (set(value)) return true;
  // Capabilities name the root of their containers, whom a rootless agent replaces as an owner.
  return errno == EINVAL && name == capabilities_attribute && has_subordinate_ids() &&
         set(capabilities_for(value, ::geteuid()));
}

bool mirror_attributes(const std::string& path, const FileAttributes& wanted,
                       AttributeFilter is_meant) {
  for (const auto& [name, value] : read_attributes(path, is_meant)) {
    if (!wanted.contains(name) && ::lremovexattr(path.c_str(), name.c_str()) != 0) return false;
  }
  // ACLs come last, because they may take away the permission to set the others.
  return std::all_of(wanted.rbegin(), wanted.rend(), [&](const auto& one) {
    return !is_meant(one.first) || mirror_attribute(path, one.first, one.second);
  });
}

}  // namespace

FileAttributes volume_attributes(int file) { return read_attributes(file, is_volume_attribute); }

FileAttributes volume_attributes(const std::string& path) {
  return read_attributes(path, is_volume_attribute);
}

bool mirror_metadata(const struct stat& info, const FileAttributes& attributes,
                     const std::string& to) {
  if (!S_ISLNK(info.st_mode) && !mirror_attributes(to, attributes, is_portable_attribute))
    return false;
  // A new owner clears capabilities and set-id bits.
  if (!mirror_owner(info, to) || !mirror_attributes(to, attributes, is_privileged_attribute))
    return false;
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
