#include "agentlib/files/copy_layers.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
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

// Nobody else changes the layers or the copy, so paths are safe as long as no link is followed.
class LayerCopy {
 public:
  // With `change`, the copy is a layer again.
  explicit LayerCopy(const std::stop_token& cancel, OwnerChange change = {})
      : cancel_(cancel), change_(std::move(change)) {}

  Result<void> copy_root(const std::string& layer, const std::string& root) {
    struct stat info {};
    if (::lstat(layer.c_str(), &info) != 0) return system_error("read " + layer, errno);
    root_owner_ = owner_for(info).user;
    const Result<void> copied = copy_directory(layer, root);
    return copied ? set_owner_and_mode(root, info) : copied;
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
    if (is_opaque(from)) {
      if (auto marked = change_ ? make_opaque(AT_FDCWD, to) : Result<void>(); !marked)
        return marked;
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

  void copy_capabilities(const std::string& from, const std::string& to) const {
    std::string value(64, '\0');
    const ssize_t size =
        ::lgetxattr(from.c_str(), capabilities_attribute, value.data(), value.size());
    if (size <= 0) return;
    value.resize(static_cast<std::size_t>(size));
    if (change_) value = capabilities_for(value, root_owner_);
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
      if (info.st_nlink > 1 && !first.empty() && ::link(first.c_str(), to.c_str()) == 0) return {};
      if (info.st_nlink > 1) first = to;
      return copy_file(from, to);
    } else if (S_ISFIFO(info.st_mode) && ::mkfifo(to.c_str(), 0600) != 0) {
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
