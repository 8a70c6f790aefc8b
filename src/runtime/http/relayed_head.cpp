#include "runtime/http/relayed_head.hpp"

#include <algorithm>
#include <array>

namespace cluster::http {
namespace {

bool is_relayed_request_line(std::string_view line) {
  constexpr auto starts =
      std::to_array<std::string_view>({"GET /", "HEAD /", "POST /", "PUT /", "DELETE /"});
  return std::ranges::any_of(starts, [&](std::string_view one) { return line.starts_with(one); }) &&
         std::ranges::count(line, ' ') == 2 &&
         (line.ends_with(" HTTP/1.1") || line.ends_with(" HTTP/1.0"));
}

bool is_relayed_header(std::string_view line) {
  constexpr auto names =
      std::to_array<std::string_view>({"cluster-project:", "content-length:", "content-type:",
                                       "expect:", "transfer-encoding:", "upgrade:", "user-agent:"});
  const auto small = [](char c) {
    return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  };
  return std::ranges::any_of(names, [&](std::string_view name) {
    return std::ranges::equal(line.substr(0, name.size()), name, {}, small);
  });
}

}  // namespace

std::optional<std::string> relayed_head(std::string_view head, std::string_view token) {
  std::string text;
  while (text.empty() || head != "\r\n") {
    const std::string_view line = head.substr(0, head.find_first_of("\r\n"));
    if (line.empty() || head.substr(line.size(), 2) != "\r\n") return std::nullopt;
    head.remove_prefix(line.size() + 2);
    if (text.empty()) {
      if (!is_relayed_request_line(line)) return std::nullopt;
      text.append(line).append("\r\nHost: localhost\r\nConnection: close\r\n");
      text.append("Authorization: Bearer ").append(token).append("\r\n");
    } else if (is_relayed_header(line)) {
      text.append(line).append("\r\n");
    }
  }
  return text + "\r\n";
}

}  // namespace cluster::http
