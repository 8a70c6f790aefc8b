#include "runtime/http/parameters.hpp"

#include <algorithm>

#include "runtime/http/target.hpp"

namespace cluster::http {
namespace {

std::string accepted_parameters(const KnownParameters& known) {
  std::string text;
  for (const auto* names : {&known.flags, &known.strings}) {
    for (const std::string_view name : *names) {
      text.append(text.empty() ? "" : ", ").append(name).append(name.ends_with('.') ? "NAME" : "");
    }
  }
  return text.empty() ? "none" : text;
}

std::string problem_of_parameter(const HttpRequest& request, const KnownParameters& known,
                                 const std::string& name, const std::string& value) {
  const bool is_flag = std::ranges::find(known.flags, name) != known.flags.end();
  const bool is_string = std::ranges::any_of(known.strings, [&](std::string_view one) {
    return one.ends_with('.') ? name.starts_with(one) : name == one;
  });
  if (!is_flag && !is_string) {
    return request.method + " " + request.path + " has no parameter '" + name + "'; it takes " +
           accepted_parameters(known);
  }
  if (is_flag && !parse_flag(value)) {
    return "the parameter " + name + " is '" + value + "'; write true, false, 1 or 0";
  }
  const auto last = request.parameters.find(name);
  if (last != request.parameters.end() && last->second == value) return {};
  return "the parameter " + name + " has several values; give it once";
}

}  // namespace

std::optional<bool> parse_flag(std::string_view value) {
  const auto is_word = [&](std::string_view word) {
    return std::ranges::equal(value, word, [](char a, char b) { return (a | 0x20) == b; });
  };
  if (value.empty() || value == "1" || is_word("true")) return true;
  if (value == "0" || is_word("false")) return false;
  return std::nullopt;
}

bool flag_of(const HttpRequest& request, const std::string& name, bool missing) {
  const auto found = request.parameters.find(name);
  return found == request.parameters.end() ? missing : parse_flag(found->second).value_or(missing);
}

std::string problem_of_parameters(const HttpRequest& request, const KnownParameters& known) {
  std::string_view query = request.target;
  query.remove_prefix(std::min(query.find('?'), query.size()));
  while (!query.empty()) {
    query.remove_prefix(1);  // This skips "?" or "&".
    const std::size_t end = std::min(query.find('&'), query.size());
    for (const auto& [name, value] : parse_form(query.substr(0, end))) {
      std::string problem = problem_of_parameter(request, known, name, value);
      if (!problem.empty()) return problem;
    }
    query.remove_prefix(end);
  }
  return {};
}

}  // namespace cluster::http
