#include "adapters/import/compose/compose_variables.hpp"

#include <algorithm>
#include <cctype>
#include <utility>

#include "base/text/parse.hpp"
#include "cluster/text.hpp"

namespace cluster::importing::compose {
namespace {

constexpr std::size_t interpolated_size_max = 1 << 20;
constexpr std::size_t env_file_values_max = 16 << 20;
constexpr int interpolation_depth_max = 16;

bool is_name_character(char c) {
  return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_';
}

std::size_t end_of_variable(std::string_view text) {
  if (text.empty() || std::isdigit(static_cast<unsigned char>(text.front())) != 0) return 0;
  return static_cast<std::size_t>(std::ranges::find_if_not(text, is_name_character) - text.begin());
}

std::size_t closing_brace(std::string_view text) {
  int open = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '{') ++open;
    if (text[i] == '}' && --open == 0) return i;
  }
  return text.rfind('}');
}

class Interpolator {
 public:
  Interpolator(const VariableLookup& lookup, std::set<std::string>& unset)
      : lookup_(lookup), unset_(unset) {}

  Result<std::string> run(std::string_view text, int depth) {
    std::string out;
    for (std::size_t dollar = text.find('$'); dollar != text.npos; dollar = text.find('$')) {
      if (out.size() > interpolated_size_max || depth > interpolation_depth_max) {
        return Error{Errc::invalid_argument,
                     "has variables that are too long or nested too deeply"};
      }
      out += text.substr(0, dollar);
      text.remove_prefix(dollar + 1);
      const bool is_braced = text.starts_with('{');
      const std::size_t end = is_braced ? closing_brace(text) : end_of_variable(text);
      if (end == text.npos) return malformed();
      if (end == 0) {
        out += '$';
        if (text.starts_with('$')) text.remove_prefix(1);
        continue;
      }
      auto value = evaluate(is_braced ? text.substr(1, end - 1) : text.substr(0, end), depth);
      if (!value) return value;
      out += *value;
      text.remove_prefix(is_braced ? end + 1 : end);
    }
    return out += text;
  }

 private:
  static Error malformed() {
    return {
        Errc::invalid_argument,
        "has a malformed variable; write ${NAME} or ${NAME:-default}, and $$ for a dollar sign"};
  }

  // Evaluates "NAME", "NAME:-default", "NAME:?message" and "NAME:+other", each also without ':'.
  Result<std::string> evaluate(std::string_view expression, int depth) {
    const std::string name(expression.substr(0, end_of_variable(expression)));
    if (name.empty()) return malformed();
    std::string_view rest = expression.substr(name.size());
    const std::string* value = lookup_(name);
    if (rest.empty()) {
      if (value == nullptr) unset_.insert(name);
      return value == nullptr ? std::string() : *value;
    }
    if (rest.starts_with(':')) {
      rest.remove_prefix(1);
      if (value != nullptr && value->empty()) value = nullptr;
    }
    if (rest.find_first_of("-+?") != 0) return malformed();
    if (rest.front() == '+' && value == nullptr) return std::string();
    if (rest.front() != '+' && value != nullptr) return *value;
    auto operand = run(rest.substr(1), depth + 1);
    if (!operand || rest.front() != '?') return operand;
    return Error{Errc::invalid_argument, "requires the variable " + name +
                                             (operand->empty() ? "" : " (" + *operand + ")") +
                                             "; set it in .env or with --var " + name + "=VALUE"};
  }

  const VariableLookup& lookup_;
  std::set<std::string>& unset_;
};

void skip_any_of(std::string_view& text, std::string_view characters) {
  text.remove_prefix(std::min(text.find_first_not_of(characters), text.size()));
}

std::string_view take_until(std::string_view& text, std::string_view ends) {
  const std::string_view taken = text.substr(0, text.find_first_of(ends));
  text.remove_prefix(taken.size());
  return taken;
}

// Takes what follows a backslash within double quotes.
std::string take_escape(std::string_view& text) {
  constexpr std::string_view letters = "abfnrtv\"\\";
  constexpr std::string_view meanings = "\a\b\f\n\r\t\v\"\\";
  const char c = text.front();
  text.remove_prefix(1);
  if (c == '$') return "$$";
  if (const std::size_t at = letters.find(c); at != letters.npos) return {meanings[at]};
  if (const unsigned code = to_number<unsigned>(text.substr(0, 3), 8).value_or(0);
      c == '0' && text.size() >= 3 && code > 0 && code < 128) {
    text.remove_prefix(3);
    return {static_cast<char>(code)};
  }
  return {'\\', c};
}

Result<std::string> take_env_value(std::string_view& text, const VariableLookup& lookup,
                                   std::set<std::string>& unset) {
  skip_any_of(text, " \t");
  if (text.find_first_of("\"'") != 0) {
    const std::string_view line = take_until(text, "\n");
    return interpolate(without_spaces(line.substr(0, line.find(" #"))), lookup, unset);
  }
  const char quote = text.front();
  text.remove_prefix(1);
  std::string value;
  while (!text.empty()) {
    const char c = text.front();
    text.remove_prefix(1);
    if (c == quote && quote == '"') return interpolate(value, lookup, unset);
    if (c == quote) return value;
    if (c != '\\' || text.empty()) {
      value += c;
    } else if (quote == '"') {
      value += take_escape(text);
    } else {
      if (text.front() != quote) value += c;
      value += text.front();
      text.remove_prefix(1);
    }
  }
  return Error{Errc::invalid_argument, "has no closing quote"};
}

bool is_env_name(std::string_view name) {
  return !name.empty() && std::ranges::all_of(name, [](char c) {
    return is_name_character(c) || std::string_view(".-[]").find(c) != std::string_view::npos ||
           static_cast<unsigned char>(c) >= 128;
  });
}

}  // namespace

VariableLookup lookup_in(const Texts& values) {
  return [&values](const std::string& name) {
    const auto found = values.find(name);
    return found == values.end() ? nullptr : &found->second;
  };
}

Result<std::string> interpolate(std::string_view text, const VariableLookup& lookup,
                                std::set<std::string>& unset) {
  return Interpolator(lookup, unset).run(text, 0);
}

Result<void> read_env_file(std::string bytes, const VariableLookup& outer, Texts& values,
                           std::set<std::string>& unset) {
  const auto whole = decode_text(std::move(bytes));
  if (!whole) return whole.error();
  const VariableLookup lookup = [&](const std::string& name) {
    const std::string* value = outer(name);
    return value != nullptr ? value : lookup_in(values)(name);
  };
  std::string_view text = *whole;
  std::size_t size = 0;
  for (skip_any_of(text, " \t\r\n"); !text.empty(); skip_any_of(text, " \t\r\n")) {
    const auto wrong = [&whole, at = text.data()](const std::string& what) {
      return Error{Errc::invalid_argument,
                   std::to_string(std::count(whole->data(), at, '\n') + 1) + ":1: " + what};
    };
    if (text.starts_with('#')) {
      take_until(text, "\n");
      continue;
    }
    if (text.starts_with("export ") || text.starts_with("export\t")) take_until(text, " \t");
    const std::string name(without_spaces(take_until(text, "=:\n")));
    if (!is_env_name(name)) return wrong("write NAME=VALUE, or begin a comment with #");
    if (text.empty() || text.starts_with('\n')) {
      if (const std::string* inherited = lookup(name)) values[name] = *inherited;
      continue;
    }
    text.remove_prefix(1);
    auto value = take_env_value(text, lookup, unset);
    if (!value) return wrong(name + " " + value.error().context);
    size += value->size();
    if (size > env_file_values_max) return wrong("the values have more than 16 MiB");
    values[name] = *std::move(value);
  }
  return {};
}

void read_raw_env_file(std::string_view text, const VariableLookup& outer, Texts& values) {
  for (skip_any_of(text, " \t\r\n"); !text.empty(); skip_any_of(text, " \t\r\n")) {
    std::string_view line = take_until(text, "\r\n");
    const std::string name(take_until(line, "="));
    if (name.starts_with('#')) continue;
    if (!line.empty()) {
      values[name] = line.substr(1);
    } else if (const std::string* inherited = outer(name)) {
      values[name] = *inherited;
    }
  }
}

}  // namespace cluster::importing::compose
