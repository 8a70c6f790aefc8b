#include "api/jobfile/toml_nesting.hpp"

#include <algorithm>
#include <vector>

namespace cluster::jobfile {
namespace {

// Returns the size of the string with which `text` begins, including its quotes. The parser reads
// nothing after a string that is not closed.
std::size_t size_of_toml_string(std::string_view text) {
  const char quote = text.front();
  const bool has_lines = text.starts_with(R"(""")") || text.starts_with("'''");
  const std::string_view delimiter = text.substr(0, has_lines ? 3 : 1);
  for (std::size_t at = delimiter.size(); at < text.size(); ++at) {
    if (text[at] == '\\' && quote == '"') {
      ++at;
    } else if (text.substr(at).starts_with(delimiter)) {
      // A string of several lines may end with two quotes of its own.
      return has_lines ? std::min({text.find_first_not_of(quote, at), at + 5, text.size()})
                       : at + 1;
    }
  }
  return text.size();
}

}  // namespace

std::optional<std::size_t> find_excess_nesting(std::string_view toml) {
  std::vector<std::size_t> open;  // The level within each open bracket.
  std::size_t level = 0;
  for (std::size_t at = 0; at < toml.size(); ++at) {
    switch (toml[at]) {
      case '"':
      case '\'': at += size_of_toml_string(toml.substr(at)) - 1; break;
      case '#': at = std::min(toml.find('\n', at), toml.size()) - 1; break;
      case '.': ++level; break;  // That of a number counts too, until the value ends.
      case '[':
      case '{': open.push_back(++level); break;
      case ']':
      case '}':
        if (!open.empty()) open.pop_back();
        [[fallthrough]];
      case ',':
      case '\n': level = open.empty() ? 0 : open.back(); break;
      default: break;
    }
    if (level > toml_levels_max) return at;
  }
  return std::nullopt;
}

}  // namespace cluster::jobfile
