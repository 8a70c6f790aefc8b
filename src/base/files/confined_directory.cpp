#include "base/files/confined_directory.hpp"

#include <fcntl.h>
#include <linux/openat2.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include <algorithm>
#include <cerrno>
#include <climits>

#include "base/files/whiteout.hpp"
#include "base/text/parse.hpp"

namespace cluster::agentlib {

namespace {

constexpr std::size_t path_length_max = 4000;
constexpr int links_max = 40;  // Like the kernel.

int open_confined(int root, const std::string& path) {
  open_how how{};
  how.flags = O_PATH | O_DIRECTORY | O_CLOEXEC;
  how.resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS;
  return static_cast<int>(
      ::syscall(SYS_openat2, root, path.empty() ? "." : path.c_str(), &how, sizeof how));
}

std::string read_link(int directory, const std::string& name) {
  char target[PATH_MAX];
  const ssize_t size = ::readlinkat(directory, name.c_str(), target, sizeof target);
  return size <= 0 ? std::string() : std::string(target, static_cast<std::size_t>(size));
}

std::string path_of_file(int file) {
  return read_link(AT_FDCWD, "/proc/self/fd/" + std::to_string(file));
}

}  // namespace

Error path_error(std::string_view action, int code) {
  Error error = system_error(action, code);
  if (code == ENOTDIR || code == EISDIR || code == EEXIST || code == ELOOP || code == ENAMETOOLONG)
    error.code = Errc::invalid_argument;
  return error;
}

Result<std::string> plain_path(std::string_view path) {
  if (path.size() > path_length_max || path.find('\0') != std::string_view::npos) {
    return Error{Errc::invalid_argument, "a path is too long or contains a NUL byte"};
  }
  std::string plain;
  for (const std::string_view part : split(path, "/", EmptyFields::drop)) {
    if (part == ".") continue;
    if (part == "..") {
      return Error{Errc::invalid_argument, "the path " + std::string(path) + " contains \"..\""};
    }
    if (!plain.empty()) plain += '/';
    plain += part;
  }
  if (plain.empty()) return Error{Errc::invalid_argument, "a path is empty"};
  return plain;
}

Result<std::string> path_in_archive(std::string_view path) {
  if (path.size() > path_length_max || path.find('\0') != std::string_view::npos) {
    return Error{Errc::invalid_argument, "a path is too long or contains a NUL byte"};
  }
  const bool is_absolute = path.starts_with('/');
  std::string plain;
  for (const std::string_view part : split(path, "/", EmptyFields::drop)) {
    if (part == ".") continue;
    if (part != "..") {
      if (!plain.empty()) plain += '/';
      plain += part;
    } else if (!plain.empty()) {
      const std::size_t slash = plain.rfind('/');
      plain.erase(slash == std::string::npos ? 0 : slash);
    } else if (!is_absolute) {
      return Error{Errc::invalid_argument,
                   "the path " + std::string(path) + " leads out of the archive's directory"};
    }
  }
  return plain;
}

Result<ConfinedDirectory> ConfinedDirectory::open(const std::string& directory, FileOwner owner) {
  OwnedFile root(::open(directory.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  if (!root) return system_error("open " + directory, errno);
  return ConfinedDirectory(std::move(root), owner);
}

Result<ConfinedDirectory::Place> ConfinedDirectory::find(std::string_view path) {
  auto plain = plain_path(path);
  if (!plain) return std::move(plain).error();
  const std::size_t slash = plain->rfind('/');
  std::string name = plain->substr(slash == std::string::npos ? 0 : slash + 1);
  const std::string parent = slash == std::string::npos ? "" : plain->substr(0, slash);
  if (is_outdated_ || parent != last_path_) {
    auto found = open_directory(parent);
    if (!found) return std::move(found).error();
    last_ = *std::move(found);
    last_path_ = parent;
    is_outdated_ = false;
  }
  return Place{.directory = last_.get(), .name = std::move(name)};
}

Result<OwnedFile> ConfinedDirectory::open_directory(const std::string& path, int links) {
  OwnedFile found(open_confined(root_.get(), path));
  if (found) return found;
  const bool is_missing = errno == ENOENT || (is_layer_ && errno == ENOTDIR);
  if (!is_missing || is_finished_ || path.empty()) {
    return (is_layer_ ? system_error : path_error)("open the directory " + path, errno);
  }
  const std::size_t slash = path.rfind('/');
  auto parent = open_directory(slash == std::string::npos ? "" : path.substr(0, slash), links);
  if (!parent) return parent;
  const std::string name = path.substr(slash == std::string::npos ? 0 : slash + 1);
  if (is_layer_ && !read_link(parent->get(), name).empty()) {
    return open_behind_link(parent->get(), name, links + 1);
  }
  return make_directory(parent->get(), name);
}

// The link leads to nothing, or to a file.
Result<OwnedFile> ConfinedDirectory::open_behind_link(int parent, const std::string& name,
                                                      int links) {
  if (links > links_max) return system_error("follow the link " + name, ELOOP);
  std::string target = read_link(parent, name);
  if (!target.starts_with('/')) target = "/" + path_of(parent, target);
  auto plain = path_in_archive(target);
  if (!plain) return std::move(plain).error();
  return open_directory(*plain, links);
}

Result<OwnedFile> ConfinedDirectory::make_directory(int parent, const std::string& name) {
  // Only a layer gets here if the name exists: as a file, or as the mark of a deleted file.
  const bool is_replaced = is_layer_ && ::unlinkat(parent, name.c_str(), 0) == 0;
  if (::mkdirat(parent, name.c_str(), 0755) != 0) {
    return system_error("create the directory " + name, errno);
  }
  if (owner_.user != static_cast<uid_t>(-1)) {
    ::fchownat(parent, name.c_str(), owner_.user, owner_.group, AT_SYMLINK_NOFOLLOW);
  }
  if (is_replaced) {
    on_described({.directory = parent, .name = name});
    if (auto made = make_opaque(parent, name); !made) return std::move(made).error();
  } else if (is_layer_) {
    implied_.insert(path_of(parent, name));
  }
  OwnedFile made(::openat(parent, name.c_str(), O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  if (!made) return system_error("open the directory " + name, errno);
  return made;
}

std::string ConfinedDirectory::path_of(int directory, const std::string& name) const {
  const std::string root = path_of_file(root_.get());
  std::string path = path_of_file(directory);
  path.erase(0, std::min(root.size() + 1, path.size()));
  return path.empty() ? name : path + "/" + name;
}

void ConfinedDirectory::on_described(const Place& place) {
  if (!implied_.empty()) implied_.erase(path_of(place.directory, place.name));
}

}  // namespace cluster::agentlib
