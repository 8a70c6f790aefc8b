#include "adapters/marathon/path_id.hpp"

#include <algorithm>
#include <vector>

#include "base/text/parse.hpp"

namespace cluster::marathon {
namespace {

// Letters and digits, with hyphens between them.
bool is_label(std::string_view text) {
  return !text.empty() && text.front() != '-' && text.back() != '-' &&
         std::ranges::all_of(text, [](char c) {
           return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-';
         });
}

// Labels with dots between them.
bool is_segment(std::string_view text) { return std::ranges::all_of(split(text, "."), is_label); }

}  // namespace

std::string absolute_id(std::string_view id, std::string_view group) {
  std::vector<std::string_view> segments;
  const auto add = [&](std::string_view path) {
    for (std::string_view segment : split(path, "/")) {
      if (segment.empty() || segment == ".") continue;
      if (segment != "..") {
        segments.push_back(segment);
      } else if (!segments.empty()) {
        segments.pop_back();
      }
    }
  };
  if (!id.starts_with('/')) add(group);
  add(id);
  std::string path;
  for (std::string_view segment : segments) path.append("/").append(segment);
  return path.empty() ? "/" : path;
}

std::string problem_of_id(std::string_view id) {
  constexpr std::size_t size_max = 256;  // The first slash, and the longest name of a service.
  if (id.size() > size_max)
    return "'" + std::string(id.substr(0, 100)) + "...' has over 256 characters";
  const bool is_right = id.size() > 1 && id.front() == '/' &&
                        std::ranges::all_of(split(id.substr(1), "/"), is_segment);
  if (is_right) return {};
  return "'" + std::string(id.substr(0, 100)) +
         "' is no id; write lower case letters, digits, '-' and '.', with '/' between groups: "
         "/shop/web";
}

std::string group_of(std::string_view id) {
  const std::size_t slash = id.rfind('/');
  return slash == id.npos || slash == 0 ? "/" : std::string(id.substr(0, slash));
}

bool is_within(std::string_view id, std::string_view group) {
  if (group == "/") return true;
  return id.starts_with(group) && (id.size() == group.size() || id[group.size()] == '/');
}

std::string service_of(std::string_view id) {
  std::string name(id.substr(id.starts_with('/') ? 1 : 0));
  std::ranges::replace(name, '/', '_');
  return name;
}

std::optional<std::string> id_of(std::string_view service) {
  std::string id = "/" + std::string(service);
  if (id.find('/', 1) != id.npos) return std::nullopt;
  std::ranges::replace(id, '_', '/');
  if (!problem_of_id(id).empty()) return std::nullopt;
  return id;
}

}  // namespace cluster::marathon
