// The file operations of both ends of a copy. Failures leave errno set.
#pragma once

#include <sys/stat.h>

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "agentlib/files/file_attributes.hpp"

namespace cluster::agentlib {

bool set_portable_attributes(const std::string& path, const FileAttributes& wanted);
// Names what a copy of this open file lacks: "file capabilities".
std::vector<std::string> uncopied_properties(int file);

// Sets owner, mode and times. Set-id bits give nobody rights: other accounts cannot reach volumes,
// and tasks mount them with `nosuid`.
bool mirror_metadata(const struct stat& info, const std::string& to);
bool remove_mirrored(const std::string& path);

// Returns the end of the hole at `offset`, or `offset` if there is data.
off_t end_of_hole(int file, off_t offset, off_t size);
// Fills the buffer, with zeros beyond the file's end.
bool read_padded(int file, off_t offset, std::string& buffer);
bool has_only_zeros(std::string_view block);  // The block must not be empty.

}  // namespace cluster::agentlib
