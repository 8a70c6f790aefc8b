#include "agentlib/files/copy_layers.hpp"

#include <endian.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <map>

#include "agentlib/files/file_access.hpp"
#include "agentlib/files/file_attributes.hpp"
#include "agentlib/files/file_capabilities.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/whiteout.hpp"

namespace cluster::agentlib {

namespace {

namespace fs = std::filesystem;

std::string acl_with_changed_ids(std::string acl, const OwnerChange& change) {
  posix_acl_xattr_entry entry{};
  for (std::size_t at = sizeof(posix_acl_xattr_header); at + sizeof entry <= acl.size();
       at += sizeof entry) {
    std::memcpy(&entry, &acl[at], sizeof entry);
    const int tag = le16toh(entry.e_tag);
    if (tag != ACL_USER && tag != ACL_GROUP) continue;
    const FileOwner ids = change({.user = le32toh(entry.e_id), .group = le32toh(entry.e_id)});
    entry.e_id = htole32(tag == ACL_USER ? ids.user : ids.group);
    std::memcpy(&acl[at], &entry, sizeof entry);
  }
  return acl;
}

// The other marks of overlayfs refer to the inodes of the lower layers.
bool belongs_in_layer_copy(const std::string& attribute) {
  if (attribute.starts_with("user.overlay.")) return attribute == "user.overlay.opaque";
  return is_portable_attribute(attribute) || attribute == capabilities_attribute;
}

// Nobody else changes the layers or the copy, so paths are safe as long as no link is followed.
class LayerCopy {
 public:
  // With `change`, the copy is a layer again. It may replace the original, so no error is ignored.
  explicit LayerCopy(const std::stop_token& cancel, OwnerChange change = {})
      : cancel_(cancel), change_(std::move(change)) {}

  Result<void> copy_root(const std::string& layer, const std::string& root) {
    struct stat info {};
    if (::lstat(layer.c_str(), &info) != 0) return system_error("read " + layer, errno);
    root_owner_ = owner_for(info).user;
    if (auto copied = copy_directory(layer, root); !copied) return copied;
    return change_ ? convert_metadata(layer, root, info) : set_owner_and_mode(root, info);
  }

 private:
  FileOwner owner_for(const struct stat& info) const {
    const FileOwner owner{.user = info.st_uid, .group = info.st_gid};
    return change_ ? change_(owner) : owner;
  }

  Result<void> set_owner_and_mode(const std::string& to, const struct stat& info) const {
    const FileOwner owner = owner_for(info);
    // A rootless agent keeps the files of users whose ids it does not have.
    if (can_set_owners() && ::lchown(to.c_str(), owner.user, owner.group) != 0 &&
        (errno != EINVAL || ::geteuid() == 0)) {
      return system_error("set the owner of " + to, errno);
    }
    if (S_ISLNK(info.st_mode) || ::chmod(to.c_str(), info.st_mode & 07777) == 0) return {};
    return system_error("set the mode of " + to, errno);
  }

  Result<void> copy_directory(const std::string& from, const std::string& to) {
    std::error_code error;
    if (!change_ && is_opaque(from)) {
      for (fs::directory_iterator at(to, error), last; !error && at != last; at.increment(error)) {
        std::error_code ignored;
        fs::remove_all(at->path(), ignored);
      }
    }
    error.clear();
    for (fs::directory_iterator at(from, error), last; !error && at != last; at.increment(error)) {
      if (cancel_.stop_requested()) return Error{Errc::cancelled, "the copy was cancelled"};
      auto copied = copy_one(at->path().string(), to + "/" + at->path().filename().string());
      if (!copied) return copied;
    }
    if (error) return system_error("read " + from, error.value());
    return {};
  }

  Result<void> copy_one(const std::string& from, const std::string& to) {
    struct stat info {};
    if (::lstat(from.c_str(), &info) != 0) return system_error("read " + from, errno);
    struct stat old {};
    const bool exists = ::lstat(to.c_str(), &old) == 0;
    if (exists && !(S_ISDIR(info.st_mode) && S_ISDIR(old.st_mode))) {
      std::error_code error;
      fs::remove_all(to, error);
      if (error) return system_error("replace " + to, error.value());
    }
    if (is_whiteout(info)) {
      if (!change_ || ::mknod(to.c_str(), S_IFCHR, info.st_rdev) == 0) return {};
      return system_error("create " + to, errno);
    }
    if (auto made = make(from, to, info); !made) return made;
    if (change_) return convert_metadata(from, to, info);
    if (const FileAttributes attributes = portable_attributes(from);
        !attributes.empty() && !S_ISLNK(info.st_mode)) {
      ::chmod(to.c_str(), 0700);
      set_layer_attributes(to, attributes);
    }
    if (auto set = set_owner_and_mode(to, info); !set) return set;
    if (S_ISREG(info.st_mode)) copy_capabilities(from, to);
    const timespec times[2] = {info.st_mtim, info.st_mtim};
    ::utimensat(AT_FDCWD, to.c_str(), times, AT_SYMLINK_NOFOLLOW);
    return {};
  }

  Result<void> convert_metadata(const std::string& from, const std::string& to,
                                const struct stat& info) const {
    if (auto set = set_owner_and_mode(to, info); !set) return set;
    const ssize_t size = ::llistxattr(from.c_str(), nullptr, 0);
    std::string names(size > 0 ? static_cast<std::size_t>(size) : 0, '\0');
    if ((size < 0 && errno != EOPNOTSUPP) ||
        (size > 0 && ::llistxattr(from.c_str(), names.data(), names.size()) < 0))
      return system_error("list the attributes of " + from, errno);
    for (std::size_t at = 0; at < names.size();) {
      const std::string name = names.c_str() + at;
      at += name.size() + 1;
      const int code = belongs_in_layer_copy(name) ? convert_attribute(from, to, name) : 0;
      // The kernel hides capabilities that belong to a user namespace outside the agent's ids.
      if (code != 0 && code != EOVERFLOW) return system_error("copy an attribute of " + from, code);
    }
    const timespec times[2] = {info.st_mtim, info.st_mtim};
    if (::utimensat(AT_FDCWD, to.c_str(), times, AT_SYMLINK_NOFOLLOW) == 0) return {};
    return system_error("set the time of " + to, errno);
  }

  // Returns 0 or an errno.
  int convert_attribute(const std::string& from, const std::string& to,
                        const std::string& name) const {
    std::string value(XATTR_SIZE_MAX, '\0');
    const ssize_t size = ::lgetxattr(from.c_str(), name.c_str(), value.data(), value.size());
    if (size < 0) return errno;
    value.resize(static_cast<std::size_t>(size));
    if (name == capabilities_attribute) value = capabilities_for(value, root_owner_);
    if (name.starts_with("system.posix_acl_")) value = acl_with_changed_ids(value, change_);
    return ::lsetxattr(to.c_str(), name.c_str(), value.data(), value.size(), 0) == 0 ? 0 : errno;
  }

  static void copy_capabilities(const std::string& from, const std::string& to) {
    std::string value(64, '\0');
    const ssize_t size =
        ::lgetxattr(from.c_str(), capabilities_attribute, value.data(), value.size());
    if (size <= 0) return;
    value.resize(static_cast<std::size_t>(size));
    ::lsetxattr(to.c_str(), capabilities_attribute, value.data(), value.size(), 0);
  }

  Result<void> make(const std::string& from, const std::string& to, const struct stat& info) {
    std::error_code error;
    if (S_ISDIR(info.st_mode)) {
      if (::mkdir(to.c_str(), 0700) != 0 && errno != EEXIST) {
        return system_error("create " + to, errno);
      }
      return copy_directory(from, to);
    }
    if (S_ISLNK(info.st_mode)) {
      fs::copy_symlink(from, to, error);
    } else if (S_ISREG(info.st_mode)) {
      std::string& first = info.st_nlink > 1 ? links_[{info.st_dev, info.st_ino}] : unlinked_;
      if (info.st_nlink > 1 && !first.empty()) {
        if (::link(first.c_str(), to.c_str()) == 0) return {};
        if (change_) return system_error("create " + to, errno);
      }
      if (info.st_nlink > 1) first = to;
      return copy_file(from, to);
    } else if ((S_ISFIFO(info.st_mode) || S_ISSOCK(info.st_mode)) &&
               ::mknod(to.c_str(), (info.st_mode & S_IFMT) | 0600, 0) != 0) {
      return system_error("create " + to, errno);
    }
    if (error) return system_error("create " + to, error.value());
    return {};
  }

  static Result<void> copy_file(const std::string& from, const std::string& to) {
    OwnedFile source(::open(from.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
    if (!source) return system_error("read " + from, errno);
    OwnedFile copy(::open(to.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600));
    if (!copy) return system_error("create " + to, errno);
    return copy_contents(source.get(), copy.get());
  }

  const std::stop_token& cancel_;
  const OwnerChange change_;
  uid_t root_owner_ = 0;
  // The first copy of each file with several names.
  std::map<std::pair<dev_t, ino_t>, std::string> links_;
  std::string unlinked_;
};

}  // namespace

Result<void> copy_layers(const std::vector<std::string>& layers, const std::string& root,
                         const std::stop_token& cancel) {
  if (::mkdir(root.c_str(), 0755) != 0) return system_error("create " + root, errno);
  for (const std::string& layer : layers) {
    auto copied = with_file_access([&] { return LayerCopy(cancel).copy_root(layer, root); });
    if (!copied) return copied;
  }
  return {};
}

Result<void> copy_layer(const std::string& layer, const std::string& to, const OwnerChange& change,
                        const std::stop_token& cancel) {
  if (::mkdir(to.c_str(), 0755) != 0) return system_error("create " + to, errno);
  return with_file_access([&] { return LayerCopy(cancel, change).copy_root(layer, to); });
}

}  // namespace cluster::agentlib
