#include "agentlib/container/remove_tree.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <string_view>

#include "agentlib/files/file_access.hpp"

namespace cluster::agentlib {

namespace {

// Calls `f` with each name in the directory at `file`, which it closes.
template <class F>
void for_each_entry(int file, F f) {
  DIR* directory = ::fdopendir(file);
  if (directory == nullptr) return static_cast<void>(::close(file));
  while (const dirent* entry = ::readdir(directory)) {
    const std::string_view name = entry->d_name;
    if (name != "." && name != "..") f(::dirfd(directory), entry->d_name);
  }
  ::closedir(directory);
}

int open_directory_at(int parent, const char* name) {
  return ::openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

// Gives this user all permissions for the directories in a tree.
void allow_all(int parent, const char* name) {
  struct stat info {};
  if (::fstatat(parent, name, &info, AT_SYMLINK_NOFOLLOW) != 0 || !S_ISDIR(info.st_mode)) return;
  if ((info.st_mode & S_IRWXU) != S_IRWXU && ::fchmodat(parent, name, 0700, 0) != 0) return;
  const int file = open_directory_at(parent, name);
  if (file < 0) return;
  for_each_entry(file, [](int directory, const char* entry) { allow_all(directory, entry); });
}

int give(int parent, const char* name, uid_t user, gid_t group) {
  if (::fchownat(parent, name, user, group, AT_SYMLINK_NOFOLLOW) != 0) return errno;
  const int file = open_directory_at(parent, name);
  if (file < 0) return 0;  // Not a directory.
  int error = 0;
  for_each_entry(file, [&](int directory, const char* entry) {
    if (error == 0) error = give(directory, entry, user, group);
  });
  return error;
}

}  // namespace

bool remove_tree(const std::string& path) {
  std::error_code error;
  std::filesystem::remove_all(path, error);
  if (!error) return true;
  run_with_file_access([&] {
    allow_all(AT_FDCWD, path.c_str());
    std::filesystem::remove_all(path, error);
  });
  return !error;
}

int give_tree(const std::string& path, unsigned user, unsigned group) {
  return with_file_access([&] { return give(AT_FDCWD, path.c_str(), user, group); });
}

}  // namespace cluster::agentlib
