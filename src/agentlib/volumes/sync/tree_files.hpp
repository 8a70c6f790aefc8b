// The file operations of both ends of a copy. Failures leave errno set.
#pragma once

#include <sys/stat.h>

#include <map>
#include <string>
#include <string_view>

#include "agentlib/files/file_attributes.hpp"

namespace cluster::agentlib {

// Returns the portable attributes, file capabilities and `trusted.*` attributes. The other ones,
// such as labels of SELinux, belong to the machine.
FileAttributes volume_attributes(int file);
FileAttributes volume_attributes(const std::string& path);

// Sets owner, mode, times and such attributes, and removes the other ones of these kinds. Set-id
// bits and capabilities give nobody rights: other accounts cannot reach volumes, and tasks mount
// them with `nosuid`.
bool mirror_metadata(const struct stat& info, const FileAttributes&, const std::string& to);
bool remove_mirrored(const std::string& path);

// Returns the end of the hole at `offset`, or `offset` if there is data.
off_t end_of_hole(int file, off_t offset, off_t size);
// Fills the buffer, with zeros beyond the file's end.
bool read_padded(int file, off_t offset, std::string& buffer);
bool has_only_zeros(std::string_view block);  // The block must not be empty.

}  // namespace cluster::agentlib
