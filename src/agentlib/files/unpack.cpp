#include "agentlib/files/unpack.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
#include <map>
#include <vector>

#include "agentlib/container/ids.hpp"
#include "agentlib/container/remove_tree.hpp"
#include "agentlib/container/rootless_ids.hpp"
#include "agentlib/container/subordinate_ids.hpp"
#include "agentlib/files/file_access.hpp"
#include "agentlib/files/file_attributes.hpp"
#include "agentlib/files/file_capabilities.hpp"
#include "base/files/confined_directory.hpp"
#include "base/files/whiteout.hpp"

namespace cluster::agentlib {

namespace {

constexpr std::uint64_t look_bytes = 8 << 20;
constexpr std::uint64_t entry_bytes = 512;  // A file costs so much besides its contents.
// Aufs kept notes in directories whose names begin like this. Hard links may lead to files there.
constexpr std::string_view aufs_prefix = ".wh..wh.";

FileOwner owner_of(const UnpackOptions& options, std::uint64_t user, std::uint64_t group) {
  if (!options.layer_ids || ::geteuid() != 0) return {};
  return {.user = outside_id(*options.layer_ids, user),
          .group = outside_id(*options.layer_ids, group)};
}

std::string path_of_place(const ConfinedDirectory::Place& place) {
  return "/proc/self/fd/" + std::to_string(place.directory) + "/" + place.name;
}

class Unpacking {
 public:
  Unpacking(TarReader& archive, ConfinedDirectory root, const UnpackOptions& options)
      : archive_(archive), root_(std::move(root)), options_(options) {
    if (options_.layer_ids) root_.set_layer();
  }

  Result<Unpacked> run() {
    for (;;) {
      auto entry = archive_.next();
      if (!entry) return std::move(entry).error();
      if (!*entry) break;
      if (auto taken = take(**entry); !taken) return fail(std::move(taken).error(), **entry);
      if (options_.layer_ids && has_subordinate_ids()) defer_owner(**std::move(entry));
    }
    if (options_.layer_ids) finish_layer();
    if (!deferred_.empty()) {
      if (auto set = with_file_access([this] { return set_deferred_owners(); }); !set)
        return std::move(set).error();
    }
    return Unpacked{.bytes = bytes_, .implied = root_.implied()};
  }

 private:
  Error fail(Error error, const TarEntry& entry) const {
    error.context = entry.path.substr(0, 200) + ": " + error.context;
    // If the kernel refuses a file on a sound disk, the layer is at fault: it has names that are
    // too long, or links in a circle. It would be the same on every machine.
    if (options_.layer_ids && error.code == Errc::failed) error.code = Errc::corrupt;
    return error;
  }

  Result<void> take(const TarEntry& entry) {
    if (++files_ > options_.files_max) {
      return Error{Errc::too_large,
                   "the archive has more than " + std::to_string(options_.files_max) + " files"};
    }
    for (const auto& [name, value] : entry.user_attributes) bytes_ += name.size() + value.size();
    if (auto charged = charge(entry_bytes); !charged) return charged;
    auto path = path_in_archive(entry.path);
    if (!path) return std::move(path).error();
    if (path->empty()) return {};  // The directory itself.
    auto place = root_.find(*path);
    if (!place) return std::move(place).error();
    if (options_.layer_ids) {
      if (path->starts_with(aufs_prefix)) notes_.insert(path->substr(0, path->find('/')));
      if (place->name.starts_with(whiteout_prefix)) return take_whiteout(*place);
    }
    switch (entry.kind) {
      case TarKind::file: return make_file(entry, *place);
      case TarKind::directory: return make_directory(entry, *place, *path);
      case TarKind::symbolic_link: return make_link(entry, *place);
      case TarKind::hard_link: return make_hard_link(entry, *path);
      case TarKind::fifo:
        if (auto removed = remove(*place); !removed) return removed;
        if (::mkfifoat(place->directory, place->name.c_str(), entry.mode & 0777) != 0) break;
        return describe(entry, *place);
      case TarKind::device: return omit_device(*path);
      case TarKind::whiteout:
        return options_.layer_ids ? hide(place->directory, place->name) : Result<void>();
    }
    return system_error("create it", errno);
  }

  // A container gets its devices from the agent only.
  Result<void> omit_device(const std::string& path) {
    devices_.insert(std::hash<std::string>()(path));
    return {};
  }

  Result<void> charge(std::uint64_t bytes) {
    bytes_ += bytes;
    if (bytes_ > options_.bytes_max) {
      return Error{Errc::too_large, "the archive's contents are larger than the limit of " +
                                        std::to_string(options_.bytes_max >> 20) + " MB"};
    }
    if (bytes_ < look_at_) return {};
    look_at_ = bytes_ + look_bytes;
    return options_.look ? options_.look() : Result<void>();
  }

  Result<void> make_file(const TarEntry& entry, const ConfinedDirectory::Place& place) {
    if (auto removed = remove(place); !removed) return removed;
    OwnedFile file(::openat(place.directory, place.name.c_str(),
                            O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600));
    if (!file) return system_error("create it", errno);
    if (auto written = write_contents(file.get()); !written) return written;
    if (options_.layer_ids) set_layer_attributes(path_of_place(place), entry.user_attributes);
    const auto owner = owner_of(options_, entry.user, entry.group);
    if (owner.user != static_cast<uid_t>(-1) &&
        ::fchown(file.get(), owner.user, owner.group) != 0) {
      return system_error("set its owner", errno);
    }
    // After the owner, because a new owner clears the set-id bits.
    if (::fchmod(file.get(), mode_of(entry)) != 0) return system_error("set its mode", errno);
    if (options_.layer_ids && !entry.capabilities.empty()) {
      // Only the superuser can set them, and not every file system has them.
      const std::string value = capabilities_for(entry.capabilities, options_.layer_ids->outside);
      ::fsetxattr(file.get(), capabilities_attribute, value.data(), value.size(), 0);
    }
    const timespec times[2] = {{.tv_sec = entry.modified, .tv_nsec = 0},
                               {.tv_sec = entry.modified, .tv_nsec = 0}};
    ::futimens(file.get(), times);
    return {};
  }

  // Holes take no space, but count towards the limit, because a copy of the file may fill them.
  Result<void> write_contents(int file) {
    for (;;) {
      const auto hole = archive_.skip_hole();
      if (!hole) return hole.error();
      if (*hole > 0) {
        if (auto charged = charge(*hole); !charged) return charged;
        const off_t end = ::lseek(file, static_cast<off_t>(*hole), SEEK_CUR);
        if (end < 0 || ::ftruncate(file, end) != 0) return system_error("extend it", errno);
      }
      const auto count = archive_.read(buffer_.data(), buffer_.size());
      if (!count) return count.error();
      if (*count == 0) return {};
      if (auto charged = charge(*count); !charged) return charged;
      if (auto written = write_whole(file, {buffer_.data(), *count}); !written) return written;
    }
  }

  Result<void> make_directory(const TarEntry& entry, const ConfinedDirectory::Place& place,
                              const std::string& path) {
    struct stat info {};
    const bool exists =
        ::fstatat(place.directory, place.name.c_str(), &info, AT_SYMLINK_NOFOLLOW) == 0;
    const bool is_replaced = exists && !S_ISDIR(info.st_mode);
    if (!exists || is_replaced) {
      if (auto removed = remove(place); !removed) return removed;
      if (::mkdirat(place.directory, place.name.c_str(), 0700) != 0) {
        return system_error("create it", errno);
      }
    }
    if (options_.layer_ids && (is_replaced || entry.is_opaque)) {
      if (auto made = make_opaque(place.directory, place.name); !made) return made;
    }
    root_.on_described(place);
    if (options_.layer_ids) set_layer_attributes(path_of_place(place), entry.user_attributes);
    if (auto described = describe(entry, place); !described) return described;
    if (::fchmodat(place.directory, place.name.c_str(), mode_of(entry), 0) != 0) {
      return system_error("set its mode", errno);
    }
    if (options_.layer_ids) directories_.push_back({.path = path, .modified = entry.modified});
    return {};
  }

  Result<void> make_link(const TarEntry& entry, const ConfinedDirectory::Place& place) {
    if (auto removed = remove(place); !removed) return removed;
    if (::symlinkat(entry.link.c_str(), place.directory, place.name.c_str()) != 0) {
      return system_error("create it", errno);
    }
    return describe(entry, place);
  }

  Result<void> make_hard_link(const TarEntry& entry, const std::string& path) {
    auto source = path_in_archive(entry.link);
    if (!source) return std::move(source).error();
    if (source->empty()) return Error{Errc::corrupt, "it is a link to the archive's directory"};
    auto found = root_.find(*source);
    if (!found) return std::move(found).error();
    const std::string name = found->name;
    OwnedFile directory(::fcntl(found->directory, F_DUPFD_CLOEXEC, 0));
    auto place = root_.find(path);
    if (!place) return std::move(place).error();
    struct stat info {};
    if (::fstatat(directory.get(), name.c_str(), &info, AT_SYMLINK_NOFOLLOW) != 0 ||
        S_ISDIR(info.st_mode)) {
      if (devices_.contains(std::hash<std::string>()(*source))) return omit_device(path);
      return Error{Errc::corrupt, "it is a link to " + entry.link + ", which is no earlier file"};
    }
    struct stat own {};
    if (::fstatat(place->directory, place->name.c_str(), &own, AT_SYMLINK_NOFOLLOW) == 0 &&
        own.st_ino == info.st_ino) {
      return {};
    }
    if (auto removed = remove(*place); !removed) return removed;
    if (::linkat(directory.get(), name.c_str(), place->directory, place->name.c_str(), 0) != 0) {
      return system_error("link it", errno);
    }
    return {};
  }

  // Handles ".wh.NAME", which hides NAME of lower layers, and ".wh..wh..opq", which hides all that
  // lower layers have in this directory.
  Result<void> take_whiteout(const ConfinedDirectory::Place& place) {
    if (place.name == opaque_marker) return make_opaque(place.directory, ".");
    const std::string name = place.name.substr(whiteout_prefix.size());
    if (name.starts_with(whiteout_prefix)) return {};  // Notes of aufs.
    if (name.empty() || name == "." || name == "..") {
      return Error{Errc::corrupt, "it hides no file"};
    }
    return hide(place.directory, name);
  }

  Result<void> hide(int directory, const std::string& name) {
    struct stat info {};
    if (::fstatat(directory, name.c_str(), &info, AT_SYMLINK_NOFOLLOW) == 0) {
      // This layer itself replaces it.
      if (!S_ISDIR(info.st_mode)) return {};
      root_.on_described({.directory = directory, .name = name});
      return make_opaque(directory, name);
    }
    if (::mknodat(directory, name.c_str(), S_IFCHR, ::makedev(0, 0)) != 0) {
      return system_error("hide " + name, errno);
    }
    return {};
  }

  // A later entry replaces whatever has its name. Only layers replace directories with contents.
  Result<void> remove(const ConfinedDirectory::Place& place) {
    const bool is_removed = ::unlinkat(place.directory, place.name.c_str(), 0) == 0;
    if (!is_removed && errno == ENOENT) return {};
    root_.on_removed();
    if (is_removed) return {};
    if (errno != EISDIR) return system_error("replace it", errno);
    if (::unlinkat(place.directory, place.name.c_str(), AT_REMOVEDIR) == 0) return {};
    const int code = errno;
    const std::string path = path_of_place(place);
    if (options_.layer_ids && remove_tree(path)) return {};
    return system_error("replace the directory", code);
  }

  // Sets the owner and the time of anything but a regular file.
  Result<void> describe(const TarEntry& entry, const ConfinedDirectory::Place& place) const {
    set_time(place, entry.modified);
    const auto owner = owner_of(options_, entry.user, entry.group);
    if (owner.user == static_cast<uid_t>(-1)) return {};
    if (::fchownat(place.directory, place.name.c_str(), owner.user, owner.group,
                   AT_SYMLINK_NOFOLLOW) != 0) {
      return system_error("set its owner", errno);
    }
    return {};
  }

  static void set_time(const ConfinedDirectory::Place& place, std::int64_t modified) {
    const timespec times[2] = {{.tv_sec = modified, .tv_nsec = 0},
                               {.tv_sec = modified, .tv_nsec = 0}};
    ::utimensat(place.directory, place.name.c_str(), times, AT_SYMLINK_NOFOLLOW);
  }

  // Files that were created in a directory have changed its time, which some programs compare with
  // that of their caches.
  void finish_layer() {
    root_.stop_creating();
    for (const std::string& note : notes_) {
      if (note == opaque_marker) continue;
      if (auto place = root_.find(note)) static_cast<void>(remove(*place));
    }
    for (const auto& [path, modified] : directories_) {
      struct stat info {};
      auto place = root_.find(path);
      if (place &&
          ::fstatat(place->directory, place->name.c_str(), &info, AT_SYMLINK_NOFOLLOW) == 0 &&
          S_ISDIR(info.st_mode)) {
        set_time(*place, modified);
      }
    }
  }

  // A rootless agent unpacks all files as its own, and gives them away at the end.
  void defer_owner(TarEntry entry) {
    if (entry.kind == TarKind::device || entry.kind == TarKind::whiteout) return;
    const std::string path = path_in_archive(entry.path).value();
    const auto place = root_.find(path);
    const ino_t inode = place ? inode_at(*place) : 0;
    if (inode == 0) return;
    if (entry.kind == TarKind::hard_link) {
      if (deferred_.contains(inode)) deferred_[inode].paths.push_back(path);
    } else if (entry.user == 0 && entry.group == 0 && entry.mode == mode_of(entry) &&
               entry.capabilities.empty()) {
      deferred_.erase(inode);
    } else {
      entry.user_attributes.clear();
      deferred_[inode] = {.entry = std::move(entry), .paths = {path}};
    }
  }

  static ino_t inode_at(const ConfinedDirectory::Place& place) {
    struct stat info {};
    ::fstatat(place.directory, place.name.c_str(), &info, AT_SYMLINK_NOFOLLOW);
    return info.st_ino;
  }

  Result<void> set_deferred_owners() {
    for (const auto& [inode, file] : deferred_) {
      for (const std::string& path : file.paths) {
        const auto place = root_.find(path);
        if (!place || inode_at(*place) != inode) continue;  // A later entry has replaced it.
        if (!set_subordinate_owner(file.entry, *place))
          return system_error("set the owner of " + path, errno);
      }
    }
    return {};
  }

  static bool set_subordinate_owner(const TarEntry& entry, const ConfinedDirectory::Place& place) {
    const SubordinateIds& ids = subordinate_ids();
    const std::string path = path_of_place(place);
    struct stat info {};
    if (::lstat(path.c_str(), &info) != 0 ||
        ::lchown(path.c_str(), rootless_owner(ids.users, entry.user),
                 rootless_owner(ids.groups, entry.group)) != 0) {
      return false;
    }
    const std::string value = capabilities_for(entry.capabilities, ::geteuid());
    if (!value.empty())
      ::lsetxattr(path.c_str(), capabilities_attribute, value.data(), value.size(), 0);
    return S_ISLNK(info.st_mode) || ::chmod(path.c_str(), entry.mode) == 0;
  }

  mode_t mode_of(const TarEntry& entry) const {
    // Outside of a container, set-id bits would give the rights of the agent's user.
    const mode_t layer_bits = ::geteuid() == 0 ? 07777 : 01777;
    const mode_t plain_bits = options_.keeps_special_bits ? 07777 : 0777;
    mode_t mode = entry.mode & (options_.layer_ids ? layer_bits : plain_bits);
    // Without root, files that their owner may not use could not be copied or removed.
    if (::geteuid() != 0) mode |= entry.kind == TarKind::directory ? 0700 : 0400;
    return mode;
  }

  TarReader& archive_;
  ConfinedDirectory root_;
  const UnpackOptions& options_;
  std::uint64_t bytes_ = 0;
  std::uint64_t files_ = 0;
  std::uint64_t look_at_ = look_bytes;
  std::vector<char> buffer_ = std::vector<char>(128 << 10);
  struct Directory {
    std::string path;
    std::int64_t modified = 0;
  };
  std::vector<Directory> directories_;  // The layer's directories.
  std::set<std::string> notes_;         // Names in the layer that only aufs needs.
  std::set<std::size_t> devices_;       // Hashes of their paths, which may be huge.
  struct Deferred {
    TarEntry entry;
    std::vector<std::string> paths;
  };
  std::map<ino_t, Deferred> deferred_;
};

}  // namespace

Result<Unpacked> unpack(TarReader& archive, const std::string& directory,
                        const UnpackOptions& options) {
  const FileOwner owner = owner_of(options, 0, 0);
  if (owner.user != static_cast<uid_t>(-1) &&
      ::chown(directory.c_str(), owner.user, owner.group) != 0) {
    return system_error("set the owner of " + directory, errno);
  }
  auto root = ConfinedDirectory::open(directory, owner);
  if (!root) return std::move(root).error();
  return Unpacking(archive, *std::move(root), options).run();
}

}  // namespace cluster::agentlib
