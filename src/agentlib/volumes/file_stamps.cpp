#include "agentlib/volumes/file_stamps.hpp"

#include <linux/magic.h>
#include <sys/vfs.h>

#include <charconv>

namespace cluster::agentlib {

// This is FNV-1a.
std::uint64_t stamp_key(std::string_view relative_path) {
  std::uint64_t hash = 0xcbf29ce484222325;
  for (const char one : relative_path) {
    hash = (hash ^ static_cast<unsigned char>(one)) * 0x100000001b3;
  }
  return hash;
}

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
  return {.version = info.st_ctim.tv_sec < horizon ? stamp_key(version) : 0,
          .is_allocated = info.st_blocks * S_BLKSIZE >= info.st_size};
}

std::string encode_stamps(const FileStamps& stamps) {
  std::string text;
  for (const auto& [key, stamp] : stamps) {
    text += std::to_string(key) + " " + std::to_string(stamp.version) +
            (stamp.is_allocated ? " 1\n" : " 0\n");
  }
  return text;
}

std::optional<FileStamps> decode_stamps(std::string_view text) {
  const auto take = [&](std::uint64_t& number, char separator) {
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    text.remove_prefix(static_cast<std::size_t>(end - text.data()));
    if (error != std::errc() || !text.starts_with(separator)) return false;
    text.remove_prefix(1);
    return true;
  };
  FileStamps stamps;
  while (!text.empty()) {
    std::uint64_t key = 0;
    std::uint64_t version = 0;
    std::uint64_t allocated = 0;
    if (!take(key, ' ') || !take(version, ' ') || !take(allocated, '\n')) return std::nullopt;
    stamps[key] = {.version = version, .is_allocated = allocated != 0};
  }
  return stamps;
}

}  // namespace cluster::agentlib
