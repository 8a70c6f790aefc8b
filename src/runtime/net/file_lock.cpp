// This is not in src/runtime, because that makes no system calls.
#include "runtime/file_lock.hpp"

#include <fcntl.h>
#include <sys/file.h>

#include <cerrno>

namespace cluster::runtime {

int FileLock::take(const std::string& path, unsigned mode) {
  release();
  PrivateDescriptor file([&] {
    return ::open(path.c_str(), O_CREAT | O_RDWR | O_CLOEXEC, static_cast<mode_t>(mode));
  });
  if (file.get() < 0) return errno;
  if (::flock(file.get(), LOCK_EX | LOCK_NB) != 0) return errno;
  file_ = std::move(file);
  return 0;
}

void FileLock::release() {
  // A program that is just being started may still have a copy of the descriptor, which would
  // continue to hold the lock.
  if (file_.get() >= 0) ::flock(file_.get(), LOCK_UN);
  file_.close();
}

}  // namespace cluster::runtime
