#include "api/model/agent_names.hpp"

#include <algorithm>
#include <set>

namespace cluster {

void add_host_names(std::string& text, const HostOfAgent& host_of) {
  std::set<std::string> named;
  bool is_command = false;
  for (std::size_t first = 0; first < text.size();) {
    std::size_t end = std::min(text.find_first_of(" `(),.:;", first), text.size());
    const std::string word = text.substr(first, end - first);
    if (!is_command && word.starts_with("agent-") && named.insert(word).second) {
      const std::string host = host_of(word);
      if (!host.empty() && host != word) {
        const std::string addition = " (" + host + ")";
        if (text.compare(end, addition.size(), addition) != 0) text.insert(end, addition);
        end += addition.size();
      }
    }
    if (end < text.size() && text[end] == '`') is_command = !is_command;
    first = end + 1;
  }
}

}  // namespace cluster
