#include "agentlib/files/file_attributes.hpp"

#include <linux/limits.h>
#include <sys/xattr.h>

namespace cluster::agentlib {
namespace {

template <class File, class List, class Get>
FileAttributes read_attributes_with(File file, List list, Get get, AttributeFilter is_wanted) {
  FileAttributes attributes;
  if (list(file, nullptr, 0) <= 0) return attributes;
  std::string names(XATTR_LIST_MAX, '\0');
  std::string value(XATTR_SIZE_MAX, '\0');
  const ssize_t end = list(file, names.data(), names.size());
  for (ssize_t at = 0; at < end;) {
    const std::string name = names.c_str() + at;
    at += std::ssize(name) + 1;
    if (!is_wanted(name)) continue;
    const ssize_t size = get(file, name.c_str(), value.data(), value.size());
    if (size >= 0) attributes[name] = value.substr(0, static_cast<std::size_t>(size));
  }
  return attributes;
}

}  // namespace

FileAttributes read_attributes(int file, AttributeFilter is_wanted) {
  return read_attributes_with(file, ::flistxattr, ::fgetxattr, is_wanted);
}

FileAttributes read_attributes(const std::string& path, AttributeFilter is_wanted) {
  return read_attributes_with(path.c_str(), ::llistxattr, ::lgetxattr, is_wanted);
}

bool is_portable_attribute(const std::string& name) {
  return name.starts_with("user.") || name.starts_with("system.posix_acl_");
}

FileAttributes portable_attributes(int file) {
  return read_attributes(file, is_portable_attribute);
}

FileAttributes portable_attributes(const std::string& path) {
  return read_attributes(path, is_portable_attribute);
}

void set_layer_attributes(const std::string& path, const FileAttributes& attributes) {
  for (const auto& [name, value] : attributes) {
    if (name.starts_with("user.") && !name.starts_with("user.overlay."))
      ::lsetxattr(path.c_str(), name.c_str(), value.data(), value.size(), 0);
  }
}

}  // namespace cluster::agentlib
