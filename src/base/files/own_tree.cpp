#include "base/files/own_tree.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <filesystem>

namespace cluster::agentlib {
namespace {

// Gives this user all permissions for the directories in a tree.
void allow_all(int parent, const char* name) {
  struct stat info {};
  if (::fstatat(parent, name, &info, AT_SYMLINK_NOFOLLOW) != 0 || !S_ISDIR(info.st_mode)) return;
  if ((info.st_mode & S_IRWXU) != S_IRWXU && ::fchmodat(parent, name, 0700, 0) != 0) return;
  const int file = open_directory_at(parent, name);
  if (file < 0) return;
  for_each_directory_entry(file,
                           [](int directory, const char* entry) { allow_all(directory, entry); });
}

}  // namespace

bool remove_own_tree(const std::string& path) {
  allow_all(AT_FDCWD, path.c_str());
  std::error_code error;
  std::filesystem::remove_all(path, error);
  return !error;
}

int open_directory_at(int parent, const char* name) {
  return ::openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

}  // namespace cluster::agentlib
