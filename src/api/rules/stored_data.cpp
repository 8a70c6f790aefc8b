#include "api/rules/stored_data.hpp"

namespace cluster::registry {

std::uint64_t total_bytes(const StoredData& data) {
  return data.volume_bytes + data.image_bytes + data.sandbox_bytes;
}

std::string stored_text(const StoredData& data) {
  const auto mib = [](std::uint64_t bytes) { return std::to_string((bytes + (1 << 19)) >> 20); };
  return mib(total_bytes(data)) + " MiB (volumes " + mib(data.volume_bytes) + ", images " +
         mib(data.image_bytes) + ", sandboxes " + mib(data.sandbox_bytes) + ")";
}

}  // namespace cluster::registry
