#include "agentlib/volumes/sync/tree_walk.hpp"

#include <dirent.h>
#include <fcntl.h>

#include <cerrno>
#include <optional>
#include <set>

namespace cluster::agentlib {
namespace {

constexpr int walk_depth_max = 400;  // Each level keeps a descriptor open.

std::optional<std::set<std::string>> entry_names_of(int directory) {
  DIR* stream = ::fdopendir(::fcntl(directory, F_DUPFD_CLOEXEC, 0));
  if (stream == nullptr) return std::nullopt;
  std::set<std::string> names;
  for (errno = 0; const dirent* entry = ::readdir(stream); errno = 0) names.insert(entry->d_name);
  const int code = errno;
  ::closedir(stream);
  names.erase(".");
  names.erase("..");
  errno = code;
  return code == 0 ? std::optional(std::move(names)) : std::nullopt;
}

Result<void> walk_from(const std::string& root, WalkedEntry entry, const TreeVisitor& visitor,
                       int depth) {
  if (::fstatat(entry.parent, entry.name.c_str(), &entry.info, AT_SYMLINK_NOFOLLOW) != 0)
    return visitor.on_unreadable(entry.path);
  Result<void> done = visitor.visit(entry);
  if (!done || !entry.file || !S_ISDIR(entry.info.st_mode)) return done;
  if (depth > walk_depth_max) {
    return Error{Errc::too_large, root + " has directories that are nested more than " +
                                      std::to_string(walk_depth_max) + " deep"};
  }
  const auto names = entry_names_of(entry.file.get());
  if (!names) return visitor.on_unreadable(entry.path);
  for (auto name = names->begin(); done && name != names->end(); ++name) {
    done = walk_from(root,
                     {.parent = entry.file.get(), .name = *name, .path = entry.path + "/" + *name},
                     visitor, depth + 1);
  }
  return done;
}

}  // namespace

bool WalkedEntry::open() {
  file = OwnedFile(
      ::openat(parent, name.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC));
  if (file && ::fstat(file.get(), &info) != 0) file = OwnedFile();
  return static_cast<bool>(file);
}

Result<void> walk_tree(const std::string& root, const TreeVisitor& visitor) {
  return walk_from(root, {.parent = AT_FDCWD, .name = root}, visitor, 0);
}

}  // namespace cluster::agentlib
