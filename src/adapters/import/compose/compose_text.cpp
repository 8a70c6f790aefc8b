#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <utility>

#include "adapters/import/compose/compose_parts.hpp"

#include "base/text/json_text.hpp"
#include "base/text/lower_case.hpp"

namespace cluster::importing::compose {
namespace {

constexpr std::size_t inserted_max = 1 << 20;
constexpr int defaults_depth_max = 8;

class Inserter {
 public:
  Inserter(const Texts& variables, std::vector<std::string>& missing)
      : variables_(variables), missing_(missing) {}

  std::string run(std::string_view text, int depth = 0) {
    std::string out;
    while (!text.empty() && out.size() < inserted_max) {
      const std::size_t dollar = std::min(text.find('$'), text.size());
      out += text.substr(0, dollar);
      text.remove_prefix(dollar);
      if (text.size() < 2) return out += text;
      if (text[1] == '$') {
        out += '$';
        text.remove_prefix(2);
      } else if (text[1] == '{' && end_of(text) != text.npos && depth < defaults_depth_max) {
        const std::size_t end = end_of(text);
        out += value_of(text.substr(2, end - 2), depth);
        text.remove_prefix(end + 1);
      } else {
        const std::size_t end = end_of_name(text.substr(1)) + 1;
        out += end == 1 ? "$" : value_of(text.substr(1, end - 1), depth);
        text.remove_prefix(end);
      }
    }
    return out;
  }

 private:
  static std::size_t end_of_name(std::string_view text) {
    std::size_t end = 0;
    while (end < text.size() &&
           (std::isalnum(static_cast<unsigned char>(text[end])) != 0 || text[end] == '_'))
      ++end;
    return end;
  }
  // The '}' that closes "${".
  static std::size_t end_of(std::string_view text) {
    int open = 0;
    for (std::size_t i = 1; i < text.size(); ++i) {
      if (text[i] == '{') ++open;
      if (text[i] == '}' && --open == 0) return i;
    }
    return text.npos;
  }

  // "NAME", "NAME:-default", "NAME-default", "NAME:?message", "NAME:+other"
  std::string value_of(std::string_view expression, int depth) {
    const std::size_t end = end_of_name(expression);
    const std::string name(expression.substr(0, end));
    std::string_view rest = expression.substr(end);
    const bool counts_empty = rest.starts_with(':');
    if (counts_empty) rest.remove_prefix(1);
    const char sign = rest.empty() ? '\0' : rest.front();
    if (!rest.empty()) rest.remove_prefix(1);
    const auto known = variables_.find(name);
    const bool has_value = known != variables_.end() && !(counts_empty && known->second.empty());
    if (sign == '+') return has_value ? run(rest, depth + 1) : std::string();
    if (has_value) return known->second;
    if (sign == '-') return run(rest, depth + 1);
    missing_.push_back(name);
    return {};
  }

  const Texts& variables_;
  std::vector<std::string>& missing_;
};

}  // namespace

void insert_variables(Json& value, const std::string& place, const Texts& variables,
                      std::set<std::string>& told, Findings& findings) {
  if (value.is_string() && value.get_ref<const std::string&>().find('$') != std::string::npos) {
    std::vector<std::string> missing;
    value = Inserter(variables, missing).run(value.get<std::string>());
    for (const std::string& name : missing) {
      if (!told.insert(name).second) continue;
      findings.push_back({place, "uses the variable " + name +
                                     ", which has no value, so it became empty: --var " + name +
                                     "=VALUE"});
    }
  }
  if (!value.is_structured()) return;
  std::size_t index = 0;
  for (auto item = value.begin(); item != value.end(); ++item, ++index) {
    insert_variables(*item, value.is_array() ? pointer(place, index) : pointer(place, item.key()),
                     variables, told, findings);
  }
}

Texts read_variable_lines(std::string_view text) {
  Texts all;
  while (!text.empty()) {
    std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    line.remove_prefix(std::min(line.find_first_not_of(" \t"), line.size()));
    if (line.starts_with("export ")) line.remove_prefix(7);
    const std::size_t equals = line.find('=');
    if (line.starts_with('#') || equals == line.npos) continue;
    std::string name(line.substr(0, equals));
    while (name.ends_with(' ')) name.pop_back();
    std::string_view value = line.substr(equals + 1);
    value.remove_prefix(std::min(value.find_first_not_of(" \t"), value.size()));
    const char quote = value.empty() ? '\0' : value.front();
    if ((quote == '"' || quote == '\'') && value.find(quote, 1) != value.npos) {
      value = value.substr(1, value.find(quote, 1) - 1);
    } else {
      value = value.substr(0, value.find(" #"));
      value = value.substr(0, value.find_last_not_of(" \t\r") + 1);
    }
    all[name] = value;
  }
  return all;
}

std::vector<std::string> split_words(std::string_view line) {
  std::vector<std::string> words;
  std::string word;
  bool has_word = false;
  char quote = '\0';
  for (std::size_t i = 0; i < line.size(); ++i) {
    const char c = line[i];
    if (quote != '\0') {
      const bool is_escape = quote == '"' && c == '\\' && i + 1 < line.size() &&
                             (line[i + 1] == '"' || line[i + 1] == '\\' || line[i + 1] == '$');
      if (c == quote) {
        quote = '\0';
      } else {
        word += is_escape ? line[++i] : c;
      }
    } else if (c == '"' || c == '\'') {
      quote = c;
      has_word = true;
    } else if (std::isspace(static_cast<unsigned char>(c)) != 0) {
      if (has_word) words.push_back(std::exchange(word, {}));
      has_word = false;
    } else {
      word += c == '\\' && i + 1 < line.size() ? line[++i] : c;
      has_word = true;
    }
  }
  if (has_word) words.push_back(std::move(word));
  return words;
}

Result<double> read_size(const Json& value) {
  std::string text = value.is_string()   ? value.get<std::string>()
                     : value.is_number() ? printed(value)
                                         : "";
  text = lower_case(text);
  double number = 0;
  const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), number);
  std::string unit(end, static_cast<std::size_t>(text.data() + text.size() - end));
  if (unit.ends_with('b')) unit.pop_back();
  if (unit.ends_with('i')) unit.pop_back();
  constexpr std::array<std::pair<std::string_view, double>, 5> units = {
      {{"", 1}, {"k", 1024.0}, {"m", 1048576.0}, {"g", 1073741824.0}, {"t", 1099511627776.0}}};
  const auto known = std::ranges::find(units, unit, &std::pair<std::string_view, double>::first);
  if (failure == std::errc{} && known != units.end() && number >= 0) return number * known->second;
  return Error{Errc::invalid_argument, "is a size such as 512m"};
}

std::vector<std::string> one_or_more(ObjectReader& in, std::string_view name) {
  const Json* value = in.take(name);
  if (value != nullptr && value->is_string()) return {value->get<std::string>()};
  return in.texts(name);
}

Duration duration_of(ObjectReader& in, std::string_view name, Duration otherwise) {
  const Json* value = in.take(name);
  if (value == nullptr) return otherwise;
  auto read = value->is_number() ? Result<Duration>(in.seconds(name, 0)) : go_duration(*value);
  if (read) return *read;
  in.refuse(name, read.error().context);
  return otherwise;
}

}  // namespace cluster::importing::compose
