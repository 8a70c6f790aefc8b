#include <algorithm>
#include <array>
#include <cctype>
#include <utility>

#include "adapters/import/compose/compose_parts.hpp"

#include "base/text/json_text.hpp"
#include "base/text/lower_case.hpp"
#include "base/text/parse.hpp"

namespace cluster::importing::compose {
namespace {

Result<double> read_size(const Json& value) {
  std::string text = value.is_string() || value.is_number() ? plain_text(value) : "";
  text = lower_case(text);
  std::erase(text, ' ');
  std::string_view unit = text;
  const double number = take_number<double>(unit).value_or(-1);
  if (unit.ends_with('b')) unit.remove_suffix(1);
  if (unit.ends_with('i')) unit.remove_suffix(1);
  constexpr std::array<std::pair<std::string_view, double>, 5> units = {
      {{"", 1}, {"k", 1024.0}, {"m", 1048576.0}, {"g", 1073741824.0}, {"t", 1099511627776.0}}};
  const auto known = std::ranges::find(units, unit, &std::pair<std::string_view, double>::first);
  if (known != units.end() && number >= 0) return number * known->second;
  return Error{Errc::invalid_argument, "is a size such as 512m"};
}

}  // namespace

std::vector<std::string> take_words(std::string_view& line) {
  std::vector<std::string> words;
  bool has_word = false;
  char quote = '\0';
  for (; !line.empty(); line.remove_prefix(1)) {
    const char c = line.front();
    if (quote == '\0' && std::string_view(";&|<>").find(c) != std::string_view::npos) break;
    if (quote == '\0' && std::isspace(static_cast<unsigned char>(c)) != 0) {
      has_word = false;
      continue;
    }
    if (!std::exchange(has_word, true)) words.emplace_back();
    if (c == '\\' && quote != '\'' && line.size() > 1) {
      line.remove_prefix(1);
      words.back() += line.front() == 'n' ? '\n' : line.front() == 't' ? '\t' : line.front();
    } else if (c == quote) {
      quote = '\0';
    } else if (quote == '\0' && (c == '"' || c == '\'')) {
      quote = c;
    } else {
      words.back() += c;
    }
  }
  return words;
}

std::string compose_project_name(std::string_view text) {
  std::string name = lower_case(text);
  std::erase_if(name, [](unsigned char c) { return std::isalnum(c) == 0 && c != '_' && c != '-'; });
  return name.erase(0, name.find_first_not_of("_-"));
}

bool is_external_object(const Json& definition) {
  const Json& external = field_in(definition, "external");
  return !external.is_null() && scalar_text(external) != "false";
}

double bytes_of(ObjectReader& in, std::string_view name) {
  const Json* value = in.take(name);
  if (value == nullptr || *value == "") return 0;
  const auto size = read_size(*value);
  if (!size) in.fatal(name, size.error().context);
  return size ? *size : 0;
}

Duration duration_of(ObjectReader& in, std::string_view name, Duration otherwise) {
  const Json* value = in.take(name);
  if (value == nullptr) return otherwise;
  auto read = value->is_number() ? Result<Duration>(in.seconds(name, 0)) : go_duration(*value);
  if (read) return *read;
  in.fatal(name, read.error().context);
  return otherwise;
}

}  // namespace cluster::importing::compose
