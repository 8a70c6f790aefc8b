// The file operations that snapshots and migrations of volumes share. Failures leave errno set.
#pragma once

#include <fcntl.h>
#include <sys/stat.h>

#include <map>
#include <optional>
#include <set>
#include <string>

namespace cluster::agentlib {

inline constexpr int mirror_depth_max = 400;
inline constexpr int mirror_read_flags = O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC;

std::optional<std::set<std::string>> entry_names_of(int directory);

// These handle ACLs and users' attributes. Others give programs privileges, or belong to the
// machine.
using FileAttributes = std::map<std::string, std::string>;
FileAttributes portable_attributes(int file);
bool set_portable_attributes(int file, const FileAttributes& wanted);

// Sets owner, mode and times, but no setuid or setgid bit of a program.
bool mirror_metadata(const struct stat& info, const std::string& to);
bool remove_mirrored(const std::string& path);

// Returns the end of the hole at `offset`, or `offset` if there is data.
off_t end_of_hole(int file, off_t offset, off_t size);
// Fills the buffer, with zeros beyond the file's end.
bool read_padded(int file, off_t offset, std::string& buffer);

}  // namespace cluster::agentlib
