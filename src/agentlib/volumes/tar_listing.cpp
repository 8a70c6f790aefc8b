#include "agentlib/volumes/tar_listing.hpp"

#include "base/files/record_fields.hpp"
#include "base/text/parse.hpp"

namespace cluster::agentlib {

std::optional<ListedFile> parse_tar_listing(std::string_view line) {
  const std::size_t owner = line.find_first_not_of(' ', line.find(' '));
  const std::size_t slash = line.find('/', owner);
  const std::size_t space = line.find(' ', slash);
  const std::size_t quote = line.find('"', space);
  ListedFile file;
  if (quote == line.npos || !parse_number(line.substr(owner, slash - owner), file.user) ||
      !parse_number(line.substr(slash + 1, space - slash - 1), file.group)) {
    return std::nullopt;
  }
  for (std::size_t at = quote + 1; at < line.size(); ++at) {
    if (line[at] == '"') return file;
    if (line[at] != '\\' || at + 1 == line.size()) {
      file.path += line[at];
      continue;
    }
    const std::string_view escape = line.substr(++at, 3);
    const std::size_t letter = std::string_view("abtnvfr").find(escape[0]);
    if (const auto code = to_number<unsigned>(escape, 8)) {
      file.path += static_cast<char>(*code);
      at += escape.size() - 1;
    } else {
      file.path += letter == escape.npos ? escape[0] : "\a\b\t\n\v\f\r"[letter];
    }
  }
  return std::nullopt;
}

}  // namespace cluster::agentlib
