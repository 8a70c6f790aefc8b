// Parses what `tar -vv --numeric-owner --quoting-style=c` prints about a file.
//
// The supervisor uses this too, so it depends only on the standard library.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace cluster::agentlib {

struct ListedFile {
  std::uint32_t user = 0;
  std::uint32_t group = 0;
  std::string path{};
};

// Understands `-rw------- 999/999 5 2026-01-01 10:00 "./a\nb"`. Returns none for other lines.
std::optional<ListedFile> parse_tar_listing(std::string_view line);

}  // namespace cluster::agentlib
