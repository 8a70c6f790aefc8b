#include "client/tasks/output_text.hpp"

#include <algorithm>

#include "base/reasons/reasons.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

std::string displayed_line(std::string_view line) {
  constexpr std::size_t half = 500;
  while (line.ends_with('\r')) line.remove_suffix(1);
  line.remove_prefix(line.rfind('\r') + 1);
  if (line.size() <= 2 * half) return valid_utf8(line);
  return valid_utf8(line.substr(0, half)) + " ... " + valid_utf8(line.substr(line.size() - half));
}

}  // namespace

std::string valid_utf8(std::string_view text) {
  if (is_utf8(text)) return std::string(text);
  std::string valid;
  while (!text.empty()) {
    const std::size_t size = utf8_character_size(text);
    valid += size == 0 ? std::string_view("\xef\xbf\xbd") : text.substr(0, size);
    text.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return valid;
}

std::vector<std::string> last_lines_of(std::string_view output, std::size_t count) {
  std::vector<std::string> lines;
  while (!output.empty() && lines.size() < count) {
    if (output.ends_with('\n')) output.remove_suffix(1);
    const std::size_t begin = output.rfind('\n') + 1;
    lines.push_back(displayed_line(output.substr(begin)));
    output = output.substr(0, begin);
  }
  std::ranges::reverse(lines);
  return lines;
}

std::string failed_container(const TaskInfo& task) {
  return task.reason == reasons::container_failed.name ? task.detail.value("container") : "";
}

}  // namespace cluster::calls
