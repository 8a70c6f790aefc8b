#include "replog/storage/disk_space.hpp"

#include <sys/statvfs.h>

namespace cluster::replog {

DiskSpace disk_space(const std::string& path) {
  struct statvfs found {};
  // Some file systems, such as ramfs, report no size.
  if (::statvfs(path.c_str(), &found) != 0 || found.f_blocks == 0) return {};
  return {.free = std::uint64_t{found.f_bavail} * found.f_frsize,
          .size = std::uint64_t{found.f_blocks} * found.f_frsize};
}

}  // namespace cluster::replog
