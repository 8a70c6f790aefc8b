#include "functions/rows.hpp"

namespace cluster::functions {

bool can_read_shape(std::string_view stored, std::string_view present) {
  std::size_t at = 0;
  for (const char letter : stored) {
    for (int depth = 0; letter == '}' && at < present.size() && (depth > 0 || present[at] != '}');
         ++at)
      depth += present[at] == '{' ? 1 : present[at] == '}' ? -1 : 0;
    if (at == present.size() || present[at++] != letter) return false;
  }
  return at == present.size();
}

}  // namespace cluster::functions
