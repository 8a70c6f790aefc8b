#include "base/files/file_replacement.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>

namespace cluster::agentlib {
namespace {

std::string path_of_open(int file) { return "/proc/self/fd/" + std::to_string(file); }

}  // namespace

int open_replacement(int directory, int old) {
  struct statx info {};
  if (old < 0 || ::statx(old, "", AT_EMPTY_PATH, STATX_BASIC_STATS, &info) != 0) return -1;
  if (info.stx_size == 0 || info.stx_nlink > 1 ||
      (info.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0)
    return -1;
  const int file = ::openat(directory, ".", O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
  if (file < 0) return -1;
  if (::access(path_of_open(file).c_str(), F_OK) == 0 &&
      ::fchown(file, info.stx_uid, info.stx_gid) == 0)
    return file;
  ::close(file);
  return -1;
}

// A link cannot replace a name, so the file has another one for a moment.
int put_in_place(int directory, const std::string& name, int replacement) {
  struct stat info {};
  ::fstat(replacement, &info);
  const std::string interim = ".cluster-" + std::to_string(info.st_ino);
  if (::linkat(AT_FDCWD, path_of_open(replacement).c_str(), directory, interim.c_str(),
               AT_SYMLINK_FOLLOW) != 0)
    return errno;
  if (::renameat(directory, interim.c_str(), directory, name.c_str()) == 0) return 0;
  const int error = errno;
  ::unlinkat(directory, interim.c_str(), 0);
  return error;
}

}  // namespace cluster::agentlib
