#include "agentlib/process/output_parts.hpp"

#include <dirent.h>

#include <algorithm>

#include "base/files/record_fields.hpp"

namespace cluster::agentlib {

std::string parent_of_sandbox(const std::string& sandbox) {
  return sandbox.substr(0, sandbox.rfind('/'));
}

std::vector<OutputPart> list_output_parts(const std::string& sandbox, const std::string& file) {
  std::vector<OutputPart> parts;
  const std::string directory = parent_of_sandbox(sandbox);
  DIR* entries = ::opendir(directory.c_str());
  if (entries == nullptr) return parts;
  while (const dirent* entry = ::readdir(entries)) {
    const std::string_view name = entry->d_name;
    if (!name.starts_with(file + ".")) continue;
    const std::string_view range = name.substr(file.size() + 1);
    const std::size_t dash = range.find('-');
    OutputPart part;
    if (dash == range.npos || !parse_number(range.substr(0, dash), part.begin) ||
        !parse_number(range.substr(dash + 1), part.end) || part.end < part.begin) {
      continue;
    }
    part.path = directory + "/" + std::string(name);
    parts.push_back(std::move(part));
  }
  ::closedir(entries);
  std::sort(parts.begin(), parts.end(),
            [](const OutputPart& a, const OutputPart& b) { return a.begin < b.begin; });
  return parts;
}

std::string output_part_path(const std::string& sandbox, const std::string& file,
                             std::uint64_t begin, std::uint64_t end) {
  return parent_of_sandbox(sandbox) + "/" + file + "." + std::to_string(begin) + "-" +
         std::to_string(end);
}

}  // namespace cluster::agentlib
