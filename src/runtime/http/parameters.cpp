#include "runtime/http/parameters.hpp"

#include <algorithm>
#include <cctype>

#include "runtime/http/target.hpp"

namespace cluster::http {
namespace {

// A parameter whose name has one of these words asks for a dry run or states a precondition.
constexpr std::string_view guard_words[] = {
    "check",    "dry",         "dryrun", "noop",    "plan",         "pretend",  "preview",
    "simulate", "validate",    "verify", "whatif",  "cas",          "etag",     "expect",
    "expected", "idempotency", "if",     "ifmatch", "precondition", "revision", "unless"};
// These words do so only alone.
constexpr std::string_view guard_names[] = {"diff", "test", "version", "resourceVersion"};

// Words are separated as in "dry_run", "If-Match" and "validateOnly".
bool suggests_guard(const std::string& name) {
  std::string word;
  bool follows_lower = false;
  for (const char one : name + ' ') {
    const auto letter = static_cast<unsigned char>(one);
    if (std::isalpha(letter) == 0 || (follows_lower && std::isupper(letter) != 0)) {
      if (std::ranges::count(guard_words, word) > 0) return true;
      word.clear();
    }
    if (std::isalpha(letter) != 0) word += static_cast<char>(std::tolower(letter));
    follows_lower = std::islower(letter) != 0;
  }
  return std::ranges::count(guard_names, name) > 0;
}

std::string accepted_parameters(const KnownParameters& known) {
  std::string text;
  for (const auto* names : {&known.flags, &known.strings}) {
    for (const std::string_view name : *names) {
      text.append(text.empty() ? "" : ", ").append(name).append(name.ends_with('.') ? "NAME" : "");
    }
  }
  return text.empty() ? "none" : text;
}

bool takes_parameter(const KnownParameters& known, const std::string& name) {
  const auto matches = [&](std::string_view one) {
    return one.ends_with('.') ? name.starts_with(one) : name == one;
  };
  return std::ranges::any_of(known.flags, matches) || std::ranges::any_of(known.strings, matches);
}

bool may_ignore_parameter(const KnownParameters& known, const std::string& name) {
  return !suggests_guard(name) && std::ranges::count(known.misplaced, name) == 0 &&
         (known.is_option == nullptr || !known.is_option(name));
}

std::string problem_of_parameter(const HttpRequest& request, const KnownParameters& known,
                                 const std::string& name, const std::string& value) {
  const bool is_flag = std::ranges::find(known.flags, name) != known.flags.end();
  if (!takes_parameter(known, name)) {
    if (may_ignore_parameter(known, name)) return {};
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

std::string warning_of_parameters(const HttpRequest& request, const KnownParameters& known) {
  constexpr std::size_t names_size_max = 200;  // Proxies refuse responses with long headers.
  std::string names;
  for (const auto& [name, value] : request.parameters) {
    if (name.empty() || takes_parameter(known, name) || !may_ignore_parameter(known, name))
      continue;
    names.append(names.empty() ? "" : ", ").append(name);
    if (names.size() <= names_size_max) continue;
    names.replace(names_size_max, names.npos, "...");
    break;
  }
  return names.empty() ? "" : "unknown parameters are ignored: " + names;
}

}  // namespace cluster::http
