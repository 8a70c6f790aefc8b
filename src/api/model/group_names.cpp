#include "api/model/group_names.hpp"

#include <algorithm>

namespace cluster::operators {
namespace {

constexpr std::string_view space = "%20";
constexpr std::string_view percent = "%25";

// True if the text could be taken for an encoded character.
bool begins_code(std::string_view text) {
  return text.starts_with(space) || text.starts_with(percent);
}

}  // namespace

std::string stored_name(std::string_view typed) {
  std::string name;
  for (char c : typed) c == ' ' ? name.append(space) : name.append(1, c);
  return name;
}

std::string stored_principal(std::string_view typed) {
  return typed.starts_with("group:") ? stored_name(typed) : std::string(typed);
}

std::string stored_group(std::string_view of_provider) {
  std::string name;
  for (std::size_t i = 0; i < of_provider.size(); ++i) {
    if (begins_code(of_provider.substr(i))) {
      name += percent;
    } else {
      name += of_provider[i];
    }
  }
  return stored_name(name);
}

std::string shown_name(std::string_view stored) {
  std::string name;
  while (!stored.empty()) {
    const bool is_code = begins_code(stored);
    name += stored.starts_with(space) ? ' ' : stored.front();
    stored.remove_prefix(is_code ? space.size() : 1);
  }
  return name;
}

}  // namespace cluster::operators
