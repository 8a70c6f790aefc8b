#include "agentlib/process/references.hpp"

#include <algorithm>
#include <map>
#include <string>
#include <string_view>

namespace cluster::agentlib {
namespace {

constexpr std::string_view opening = "$(";

bool is_set_by_agent(std::string_view name) {
  return name.starts_with("CLUSTER_") || name.starts_with("PORT") || name.starts_with("NOMAD_");
}

// A parameter has its value as it was given.
bool is_parameter(std::string_view variable) { return variable.starts_with("CLUSTER_PARAM_"); }

using Known = std::map<std::string, std::string, std::less<>>;

void fill_in(std::string& text, const Known& known) {
  for (std::size_t at = text.find(opening); at != text.npos; at = text.find(opening, at)) {
    const std::size_t begin = at + opening.size();
    const std::size_t end = text.find(')', begin);
    if (end == text.npos) return;
    const auto variable = known.find(std::string_view(text).substr(begin, end - begin));
    if (variable == known.end()) {
      at = begin;
    } else {
      text.replace(at, end + 1 - at, variable->second);
      at += variable->second.size();
    }
  }
}

}  // namespace

void fill_in_references(LaunchOrder& order) {
  const auto has_reference = [](const std::string& text) {
    return text.find(opening) != text.npos;
  };
  const bool has_any = std::ranges::any_of(order.arguments, has_reference) ||
                       std::ranges::any_of(order.environment, has_reference);
  if (!has_any) return;
  Known known;
  for (const std::string& variable : order.environment) {
    const std::size_t equals = std::min(variable.find('='), variable.size());
    const std::string name = variable.substr(0, equals);
    const std::string value = variable.substr(std::min(equals + 1, variable.size()));
    // A value that refers to others is no value yet.
    if (is_parameter(name) || (is_set_by_agent(name) && !has_reference(value))) known[name] = value;
  }
  for (std::string& argument : order.arguments) fill_in(argument, known);
  for (std::string& variable : order.environment) {
    if (!is_parameter(variable)) fill_in(variable, known);
  }
}

}  // namespace cluster::agentlib
