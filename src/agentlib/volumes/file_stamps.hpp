// Tells a copier which files have changed, even if their size and modification time have not, and
// which have no holes.
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <ctime>
#include <string>

namespace cluster::agentlib {

struct FileStamp {
  // A hash of the inode and its change time, which no program can set. 0: the file is so new that a
  // further change might not show.
  std::uint64_t version = 0;
  bool is_allocated = false;  // All of its size is allocated on the disk.
  friend bool operator==(const FileStamp&, const FileStamp&) = default;
};

// Returns the time before which change times in this directory are reliable. Sync its file system
// afterwards, because a write to a mapped page that is dirty already sets no time.
std::time_t stamp_horizon(const std::string& directory);
FileStamp stamp_of(const struct stat& info, std::time_t horizon);

}  // namespace cluster::agentlib
