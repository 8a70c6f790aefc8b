#include "agentlib/process/reserved_file.hpp"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <cerrno>

#include "base/files/whole_file.hpp"

namespace cluster::agentlib {

namespace {

// ext4 and XFS reserve space for written data at once, allocate it when they write it to the disk,
// and overwrite it in place. So a file that is removed soon costs them no allocation.
bool allocates_late(int file) {
  constexpr long xfs_magic = 0x58465342;
  struct statfs info {};
  return ::fstatfs(file, &info) == 0 &&
         (info.f_type == EXT4_SUPER_MAGIC || info.f_type == xfs_magic);
}

}  // namespace

ReservedFile::~ReservedFile() {
  if (file_ < 0) return;
  ::close(file_);
  ::unlink(draft_.c_str());
}

int ReservedFile::reserve(const std::string& directory, const std::string& name, std::size_t size) {
  path_ = directory + "/" + name;
  // The name contains the writer's pid, because two supervisors may try to take the same task.
  draft_ = path_ + "." + std::to_string(::getpid()) + ".reserved";
  file_ = ::open(draft_.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
  if (file_ < 0) return errno;
  if (!allocates_late(file_)) {
    if (::fallocate(file_, 0, 0, static_cast<off_t>(size)) == 0) return 0;
    if (errno != EOPNOTSUPP && errno != ENOSYS) return errno;
  }
  return write_all(file_, std::string(size, '\0'));
}

int ReservedFile::write(std::string_view content) {
  if (file_ < 0) return EBADF;
  int error = ::lseek(file_, 0, SEEK_SET) == 0 ? write_all(file_, content) : errno;
  if (error == 0 && ::ftruncate(file_, static_cast<off_t>(content.size())) != 0) error = errno;
  if (error == 0 && ::rename(draft_.c_str(), path_.c_str()) != 0) error = errno;
  if (error != 0) return error;
  ::close(file_);
  file_ = -1;
  return 0;
}

}  // namespace cluster::agentlib
