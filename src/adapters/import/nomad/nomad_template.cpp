// Templates of tasks, which Nomad fills in on the machine where a task runs.
#include <algorithm>

#include "adapters/import/nomad/nomad_parts.hpp"
#include "cluster/text.hpp"

namespace cluster::importing::nomad {

std::string render_template(std::string& text, const std::string& place, const Group& group,
                            const std::string& task) {
  std::string unknown;
  for (std::size_t at = text.find("{{"); at != text.npos; at = text.find("{{", at)) {
    const std::size_t end = text.find("}}", at);
    if (end == text.npos) break;
    std::string call = text.substr(at + 2, end - at - 2);
    call.erase(0, std::min(call.find_first_not_of(" -\t\n"), call.size()));
    call.erase(call.find_last_not_of(" -\t\n") + 1);
    const std::size_t quote = call.find('"');
    const bool is_variable = call.starts_with("env ") && quote != call.npos && call.ends_with('"');
    if (is_variable) {
      const std::string name = call.substr(quote + 1, call.size() - quote - 2);
      const std::string value = with_values("${" + name + "}", place, group, task);
      text.replace(at, end + 2 - at, value);
      at += value.size();
    } else {
      if (unknown.empty() && !call.starts_with("/*")) unknown = "{{ " + call.substr(0, 40) + " }}";
      at = end + 2;
    }
  }
  return unknown;
}

void read_template_variables(const std::string& text, const std::string& place, const Group& group,
                             Texts& environment) {
  std::size_t at = 0;
  while (at < text.size()) {
    const std::size_t end = std::min(text.find('\n', at), text.size());
    std::string line = text.substr(at, end - at);
    at = end + 1;
    line.erase(0, std::min(line.find_first_not_of(" \t"), line.size()));
    while (!line.empty() && (line.back() == '\r' || line.back() == ' ')) line.pop_back();
    if (line.starts_with("export ")) line.erase(0, line.find(' ') + 1);
    const std::size_t equals = line.find('=');
    if (line.empty() || line.starts_with('#')) continue;
    std::string value(without_spaces(std::string_view(line).substr(equals + 1)));
    if (equals == line.npos || line.find("{{") != line.npos) {
      group.findings.push_back(
          fatal_finding(place, "has the line " + line.substr(0, 60) +
                                   ", which was left out; add the variable, or a secret"));
      continue;
    }
    if (value.size() > 1 && value.front() == value.back() &&
        (value[0] == '"' || value[0] == '\'')) {
      value = value.substr(1, value.size() - 2);
    }
    environment[std::string(without_spaces(line.substr(0, equals)))] = value;
  }
}

}  // namespace cluster::importing::nomad
