// The header of a file in a tar archive.
#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace cluster::agentlib {

enum class TarKind : std::uint8_t {
  file,
  hard_link,
  symbolic_link,
  directory,
  fifo,
  device,
  whiteout,  // A character device 0/0, with which overlayfs hides a file of lower layers.
};

struct TarEntry {
  TarKind kind = TarKind::file;
  std::string path{};
  std::string link{};      // Where a link leads.
  std::uint64_t size = 0;  // The size of a file's contents.
  std::uint32_t mode = 0;  // Permissions, with the set-id and sticky bits.
  std::uint64_t user = 0;
  std::uint64_t group = 0;
  std::int64_t modified = 0;   // In seconds since 1970.
  std::string capabilities{};  // The attribute "security.capability" of a file; empty: none.
  bool is_opaque = false;      // Has the attribute with which overlayfs hides lower directories.
  std::map<std::string, std::string> user_attributes{};  // Their names begin with "user.".
};

}  // namespace cluster::agentlib
