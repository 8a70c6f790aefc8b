// Tells a copier which files have changed, even if their size and modification time have not, and
// which have no holes.
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <ctime>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace cluster::agentlib {

struct FileStamp {
  // A hash of the inode and its change time, which no program can set. 0: the file is so new that a
  // further change might not show.
  std::uint64_t version = 0;
  bool is_allocated = false;  // All of its size is allocated on the disk.
  friend bool operator==(const FileStamp&, const FileStamp&) = default;
};
// The keys are hashes, so the receiver never follows a path that a peer has sent.
using FileStamps = std::map<std::uint64_t, FileStamp>;
std::uint64_t stamp_key(std::string_view relative_path);

// Returns the time before which change times in this directory are reliable. Sync its file system
// afterwards, because a write to a mapped page that is dirty already sets no time.
std::time_t stamp_horizon(const std::string& directory);
FileStamp stamp_of(const struct stat& info, std::time_t horizon);

// Each file is one line: "KEY VERSION ALLOCATED".
std::string encode_stamps(const FileStamps&);
std::optional<FileStamps> decode_stamps(std::string_view);

}  // namespace cluster::agentlib
