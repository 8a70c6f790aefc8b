#include "agentlib/container/remove_tree.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>

#include "agentlib/container/ids.hpp"
#include "agentlib/files/file_access.hpp"
#include "base/files/own_tree.hpp"
#include "base/files/owned_file.hpp"

namespace cluster::agentlib {

namespace {

int give(int parent, const char* name, uid_t user, gid_t group) {
  if (::fchownat(parent, name, user, group, AT_SYMLINK_NOFOLLOW) != 0) return errno;
  const int file = open_directory_at(parent, name);
  if (file < 0) return 0;  // Not a directory.
  int error = 0;
  for_each_directory_entry(file, [&](int directory, const char* entry) {
    if (error == 0) error = give(directory, entry, user, group);
  });
  return error;
}

int give_if_of_root(int parent, const char* name, uid_t user, gid_t group) {
  int error = 0;
  if (const int file = open_directory_at(parent, name); file >= 0) {
    for_each_directory_entry(file, [&](int directory, const char* entry) {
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

// A directory comes after its entries, so that the next attempt continues an interrupted one.
int give_if_of_next_user(int parent, const char* name, uid_t user, gid_t group) {
  int error = 0;
  if (const int file = open_directory_at(parent, name); file >= 0) {
    for_each_directory_entry(file, [&](int directory, const char* entry) {
      if (error == 0) error = give_if_of_next_user(directory, entry, user, group);
    });
  }
  if (error != 0) return error;
  const OwnedFile file(::openat(parent, name, O_PATH | O_NOFOLLOW | O_CLOEXEC));
  struct stat info {};
  if (!file || ::fstat(file.get(), &info) != 0) return errno == ENOENT ? 0 : errno;
  if (info.st_uid != id_of_next_user && info.st_gid != id_of_next_user) return 0;
  if (::fchownat(file.get(), "", info.st_uid == id_of_next_user ? user : info.st_uid,
                 info.st_gid == id_of_next_user ? group : info.st_gid, AT_EMPTY_PATH) != 0)
    return errno;
  // A new owner clears these bits.
  if (!S_ISREG(info.st_mode) || (info.st_mode & (S_ISUID | S_ISGID)) == 0) return 0;
  const std::string path = "/proc/self/fd/" + std::to_string(file.get());
  return ::chmod(path.c_str(), info.st_mode & ALLPERMS) == 0 ? 0 : errno;
}

}  // namespace

bool remove_tree(const std::string& path) {
  std::error_code error;
  std::filesystem::remove_all(path, error);
  return !error || with_file_access([&] { return remove_own_tree(path); });
}

int give_tree(const std::string& path, unsigned user, unsigned group) {
  return with_file_access([&] { return give(AT_FDCWD, path.c_str(), user, group); });
}

int give_files_of_root(const std::string& path, unsigned user, unsigned group) {
  struct stat info {};
  if (::lstat(path.c_str(), &info) != 0 || info.st_uid != 0) return 0;
  return give_if_of_root(AT_FDCWD, path.c_str(), user, group);
}

int give_files_of_next_user(const std::string& path, unsigned user, unsigned group) {
  return give_if_of_next_user(AT_FDCWD, path.c_str(), user, group);
}

}  // namespace cluster::agentlib
