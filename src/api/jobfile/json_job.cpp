#include "api/jobfile/json_job.hpp"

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

}  // namespace

bool is_json_job(std::string_view text) {
  const std::size_t first = text.find_first_not_of(" \t\r\n");
  return first != std::string_view::npos && text[first] == '{';
}

Result<JsonAsToml> toml_of_json_job(std::string_view json) {
  const auto document = parse(json);
  if (!document) return document.error();
  std::string toml;
  std::vector<std::string> keys;
  for (const auto& [key, value] : document->items()) {
    keys.push_back(toml_of_value(key));
    toml += keys.back() + " = ";
    if (!append_toml(value, 0, toml)) {
      return Error{Errc::invalid_argument,
                   "the value of " + keys.back() + " contains null, or too many levels"};
    }
    toml += '\n';
  }
  return JsonAsToml{.toml = std::move(toml), .keys = std::move(keys)};
}

}  // namespace cluster::jobfile
