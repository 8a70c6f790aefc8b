// Reads and writes small files as a whole.
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace cluster::agentlib {

// Returns nothing if the file cannot be read or is longer than `size_max`.
std::optional<std::string> read_file(const std::string& path, std::size_t size_max = SIZE_MAX);
// The same for an open file, from its current position.
std::optional<std::string> read_rest(int file, std::size_t size_max);

// Creates `directory/name` with all of `content`, or not at all. Returns 0 or an errno.
struct WriteMode {
  bool exclusive = false;  // Fails with EEXIST if the file exists; otherwise the file is replaced.
  bool durable = false;    // Returns only when a crash of the machine can't lose the file.
};
int write_file(const std::string& directory, const std::string& name, std::string_view content,
               WriteMode mode);
int write_all(int file, std::string_view content);

}  // namespace cluster::agentlib
