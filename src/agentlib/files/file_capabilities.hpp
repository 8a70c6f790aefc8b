// Adapts the capabilities of an image's programs to the user namespace of its containers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace cluster::agentlib {

inline constexpr const char* capabilities_attribute = "security.capability";

// Converts the capabilities of a file for a user namespace whose root is `root` outside of it. The
// result is a `vfs_ns_cap_data` of linux/capability.h.
inline std::string capabilities_for(std::string value, std::uint32_t root) {
  constexpr std::size_t plain_size = 20;
  constexpr std::size_t size = 24;
  if (value.size() != plain_size && value.size() != size) return {};
  value.resize(size);
  value[3] = 3;  // The revision.
  for (unsigned i = 0; i < 4; ++i) value[plain_size + i] = static_cast<char>(root >> (8 * i));
  return value;
}

}  // namespace cluster::agentlib
