#include "container/volume_contents.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <string_view>
#include <utility>

namespace {

constexpr mode_t group_file_bits = 0660;
constexpr mode_t group_directory_bits = S_ISGID | 0770;
constexpr int shared_depth_max = 500;  // Each level holds a descriptor.

int open_in_volume(int volume, const std::string& path) {
  open_how how{};
  how.flags = O_PATH | O_CLOEXEC;
  how.resolve = RESOLVE_BENEATH | RESOLVE_NO_MAGICLINKS;
  return static_cast<int>(::syscall(SYS_openat2, volume, path.c_str(), &how, sizeof how));
}

bool make_directory_like(int parent, const std::string& name, const struct stat& model) {
  if (::mkdirat(parent, name.c_str(), 0755) != 0) return errno == EEXIST;
  const int made = ::openat(parent, name.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
  if (made < 0) return false;
  // Some storage systems have no owners or modes.
  [[maybe_unused]] const int given = ::fchown(made, model.st_uid, model.st_gid);
  ::fchmod(made, model.st_mode & ALLPERMS);
  ::close(made);
  return true;
}

// A directory is changed after its contents, so the next start completes an interrupted run.
void share_entry(int parent, const char* name, gid_t group, int depth) {
  struct stat info {};
  if (depth > shared_depth_max || ::fstatat(parent, name, &info, AT_SYMLINK_NOFOLLOW) != 0) return;
  if (!S_ISDIR(info.st_mode) && !S_ISREG(info.st_mode)) return;
  const int file = ::openat(parent, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
  if (file < 0) return;
  DIR* directory = ::fdopendir(file);
  while (const dirent* entry = directory != nullptr ? ::readdir(directory) : nullptr) {
    const std::string_view inner = entry->d_name;
    if (inner != "." && inner != "..") share_entry(file, entry->d_name, group, depth + 1);
  }
  if (::fchown(file, static_cast<uid_t>(-1), group) == 0 && ::fstat(file, &info) == 0) {
    const mode_t bits = S_ISDIR(info.st_mode) ? group_directory_bits : group_file_bits;
    ::fchmod(file, (info.st_mode & ALLPERMS) | bits);
  }
  if (directory != nullptr) {
    ::closedir(directory);
  } else {
    ::close(file);
  }
}

}  // namespace

int open_sub_path(int volume, const std::string& path) {
  struct stat top {};
  if (::fstat(volume, &top) != 0) return -1;
  int at = open_in_volume(volume, ".");
  for (std::size_t begin = 0; at >= 0 && begin < path.size();) {
    const std::size_t end = std::min(path.find('/', begin), path.size());
    int next = open_in_volume(volume, path.substr(0, end));
    if (next < 0 && errno == ENOENT &&
        make_directory_like(at, path.substr(begin, end - begin), top))
      next = open_in_volume(volume, path.substr(0, end));
    ::close(std::exchange(at, next));
    begin = end + 1;
  }
  return at;
}

void share_with_group(int volume, gid_t group) {
  struct stat top {};
  if (::fstat(volume, &top) != 0) return;
  if (top.st_gid == group && (top.st_mode & group_directory_bits) == group_directory_bits) return;
  share_entry(volume, ".", group, 0);
}
