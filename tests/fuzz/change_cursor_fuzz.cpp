// link: cluster::operator
// Clients send cursors back as text, and may send anything.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "master/operator/changes/change_cursor.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  const auto cursor = cluster::operators::parse_cursor(text);
  if (!cursor) return 0;
  if (cluster::operators::parse_cursor(cluster::operators::cursor_text(*cursor)) != cursor)
    std::abort();
  return 0;
}
