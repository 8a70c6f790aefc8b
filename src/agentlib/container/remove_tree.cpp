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

int give_if_of_root(int parent, const char* name, uid_t user, gid_t group) {
  int error = 0;
  if (const int file = open_directory_at(parent, name); file >= 0) {
    for_each_entry(file, [&](int directory, const char* entry) {
      if (error == 0) error = give_if_of_root(directory, entry, user, group);
    });
  }
  struct stat info {};
  if (error != 0 || ::fstatat(parent, name, &info, AT_SYMLINK_NOFOLLOW) != 0 || info.st_uid != 0)
    return error;
  if (info.st_gid != 0) group = info.st_gid;
  return ::fchownat(parent, name, user, group, AT_SYMLINK_NOFOLLOW) == 0 || errno == ENOENT ? 0
                                                                                            : errno;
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

int give_files_of_root(const std::string& path, unsigned user, unsigned group) {
  struct stat info {};
  if (::lstat(path.c_str(), &info) != 0 || info.st_uid != 0) return 0;
  return give_if_of_root(AT_FDCWD, path.c_str(), user, group);
}

}  // namespace cluster::agentlib
