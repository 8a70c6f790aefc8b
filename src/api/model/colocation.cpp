#include "api/model/colocation.hpp"

#include <cctype>

#include "api/model/service_volumes.hpp"
#include "base/bytes/sha256.hpp"

namespace cluster {

void join_colocation_group(TaskSettings& settings, const std::string& group) {
  if (settings.ordered) return;
  if (settings.colocate.empty()) settings.colocate = group;
  settings.unreachable_max = pinned_unreachable_max;
}

std::string volume_named_after(std::string_view path) {
  constexpr std::size_t readable_size_max = 80;
  constexpr std::size_t checksum_size = 6;
  std::string name;
  for (const char c : std::string(path.substr(0, readable_size_max)) + "/") {
    if (std::isalnum(static_cast<unsigned char>(c)) != 0) {
      name += c;
    } else if (!name.empty() && !name.ends_with('-')) {
      name += '-';
    }
  }
  return name + sha256_hex(path).substr(0, checksum_size);
}

}  // namespace cluster
