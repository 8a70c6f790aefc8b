#include "api/jobfile/json_job.hpp"

#include <algorithm>
#include <charconv>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/text/json_text.hpp"

namespace cluster::jobfile {
namespace {

using Json = nlohmann::ordered_json;

constexpr int depth_max = 32;

// Texts and numbers are written almost alike in both languages. But TOML has no \\u for halves of
// characters, as JSON writes emoji, and needs one for the character DEL.
std::string toml_of_value(const Json& value) {
  std::string text = printed(value);
  for (std::size_t at = 0; (at = text.find('\x7f', at)) != std::string::npos;) {
    text.replace(at, 1, "\\u007F");
  }
  return text;
}

// Returns false for null and for values that are nested too deeply.
bool append_toml(const Json& value, int depth, std::string& out) {
  if (value.is_null() || depth > depth_max) return false;
  if (!value.is_structured()) {
    out += toml_of_value(value);
    return true;
  }
  out += value.is_object() ? "{" : "[";
  bool is_first = true;
  for (const auto& [key, one] : value.items()) {
    if (!std::exchange(is_first, false)) out += ", ";
    if (value.is_object()) out += toml_of_value(key) + " = ";
    if (!append_toml(one, depth + 1, out)) return false;
  }
  out += value.is_object() ? "}" : "]";
  return true;
}

// Returns the document, or an error that begins with the place: "line 3, column 7: ...".
Result<Json> parse(std::string_view text) {
  Result<Json> json = checked_json_from<Json>(text);
  if (json) return json;
  const std::string& why = json.error().context;
  const std::size_t place = why.find("line ");
  return Error{Errc::invalid_argument, place == why.npos ? why : why.substr(place)};
}

// Reads "LINE:COLUMN: " and removes it.
std::pair<std::size_t, std::size_t> take_place(std::string_view& text) {
  std::pair<std::size_t, std::size_t> place;
  for (std::size_t* number : {&place.first, &place.second}) {
    const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), *number);
    if (failure != std::errc() || end == text.data() + text.size() || *end != ':') return {};
    text.remove_prefix(static_cast<std::size_t>(end - text.data()) + 1);
  }
  text.remove_prefix(std::min<std::size_t>(text.size(), 1));
  return place;
}

}  // namespace

bool is_json_job(std::string_view text) {
  const std::size_t first = text.find_first_not_of(" \t\r\n");
  return first != std::string_view::npos && text[first] == '{';
}

Result<JobFile> parse_json_job(std::string_view json, std::string_view file_name, JobUse use,
                               const ParameterValues& parameters) {
  const std::string name(file_name);
  const auto wrong = [&](const std::string& what) {
    return Error{Errc::invalid_argument, name + ": " + what};
  };
  const auto document = parse(json);
  if (!document) return wrong(document.error().context);
  std::string toml;
  std::vector<std::string> keys;  // Each has a line of its own.
  for (const auto& [key, value] : document->items()) {
    keys.push_back(toml_of_value(key));
    toml += keys.back() + " = ";
    if (!append_toml(value, 0, toml)) {
      return wrong("the value of " + keys.back() + " contains null, or too many levels");
    }
    toml += '\n';
  }
  auto file = parse_job_file(toml, file_name, use, parameters);
  if (file) return file;
  std::string_view why = file.error().context;
  if (!why.starts_with(name + ":")) return file;
  why.remove_prefix(name.size() + 1);
  const auto [line, column] = take_place(why);
  if (line == 0) return file;
  // Errors about a whole table or about a key itself begin in the first column.
  const bool is_in_value = column > 1 && line <= keys.size();
  return wrong((is_in_value ? keys[line - 1] + ": " : "") + std::string(why));
}

}  // namespace cluster::jobfile
