#include "agentlib/volumes/file_stamps.hpp"

#include <linux/magic.h>
#include <sys/vfs.h>

#include <string_view>

namespace cluster::agentlib {
namespace {

// This is FNV-1a.
std::uint64_t hash_of_stamp(std::string_view text) {
  std::uint64_t hash = 0xcbf29ce484222325;
  for (const char one : text) {
    hash = (hash ^ static_cast<unsigned char>(one)) * 0x100000001b3;
  }
  return hash;
}

}  // namespace

std::time_t stamp_horizon(const std::string& directory) {
  constexpr std::time_t coarsest_tick = 2;
  struct statfs info {};
  // The pages of tmpfs stay dirty.
  if (::statfs(directory.c_str(), &info) != 0 || info.f_type == TMPFS_MAGIC) return 0;
  return std::time(nullptr) - coarsest_tick;
}

FileStamp stamp_of(const struct stat& info, std::time_t horizon) {
  const std::string version = std::to_string(info.st_ino) + " " + std::to_string(info.st_size) +
                              " " + std::to_string(info.st_ctim.tv_sec) + " " +
                              std::to_string(info.st_ctim.tv_nsec);
  return {.version = info.st_ctim.tv_sec < horizon ? hash_of_stamp(version) : 0,
          .is_allocated = info.st_blocks * S_BLKSIZE >= info.st_size};
}

}  // namespace cluster::agentlib
