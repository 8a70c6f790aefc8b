#include "base/files/owned_file.hpp"

#include <linux/fs.h>
#include <sys/ioctl.h>

#include <cerrno>
#include <cstring>
#include <vector>

#include "base/files/whole_file.hpp"

namespace cluster::agentlib {

Error system_error(std::string_view action, int code) {
  Errc errc = Errc::failed;
  if (code == ENOSPC || code == EDQUOT) errc = Errc::disk_full;
  if (code == EIO) errc = Errc::storage;
  if (code == EROFS) errc = Errc::read_only;
  return {errc, "cannot " + std::string(action) + ": " + std::strerror(code)};
}

Result<void> write_whole(int file, std::string_view data) {
  if (const int code = write_all(file, data)) return system_error("write", code);
  return {};
}

Result<void> copy_contents(int from, int to) {
  if (::ioctl(to, FICLONE, from) == 0) return {};
  for (bool is_first = true;; is_first = false) {
    ssize_t copied = ::copy_file_range(from, nullptr, to, nullptr, 64 << 20, 0);
    if (copied > 0) continue;
    // Files of /proc and others that are made when they are read report no bytes at first.
    if (copied == 0 && !is_first) return {};
    break;
  }
  std::vector<char> buffer(64 << 10);
  for (;;) {
    ssize_t count = ::read(from, buffer.data(), buffer.size());
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return system_error("read", errno);
    if (count == 0) return {};
    auto written = write_whole(to, {buffer.data(), static_cast<std::size_t>(count)});
    if (!written) return written;
  }
}

}  // namespace cluster::agentlib
