#include "adapters/json/values.hpp"

#include <utility>

namespace cluster::json {

Result<Json> parse_json(std::string_view text) {
  constexpr int depth_max = 64;  // Printing deeper values could end the stack.
  bool is_too_deep = false;
  const auto check = [&](int depth, Json::parse_event_t, const Json&) {
    is_too_deep = is_too_deep || depth > depth_max;
    return !is_too_deep;
  };
  Result<Json> value = checked_json_from<Json>(text, check);
  if (value && is_too_deep) return Error{Errc::invalid_argument, "the JSON is nested too deeply"};
  return value;
}

Json parse_object(std::string_view text) {
  auto value = parse_json(text);
  return value && value->is_object() ? *std::move(value) : Json::object();
}

const Json& field_in(const Json& object, std::string_view name) {
  static const Json null;
  const auto found = object.find(name);
  return found == object.end() ? null : *found;
}

std::int64_t number_in(const Json& object, std::string_view name) {
  const Json& value = field_in(object, name);
  return value.is_number_integer() ? value.get<std::int64_t>() : 0;
}

Json list_in(const Json& object, std::string_view name) {
  const Json& value = field_in(object, name);
  return value.is_array() ? value : Json::array();
}

Json object_in(const Json& object, std::string_view name) {
  const Json& value = field_in(object, name);
  return value.is_object() ? value : Json::object();
}

std::vector<std::string> texts_in(const Json& object, std::string_view name) {
  std::vector<std::string> texts;
  for (const Json& value : field_in(object, name)) {
    if (value.is_string()) texts.push_back(value.get<std::string>());
  }
  return texts;
}

std::map<std::string, std::string> map_in(const Json& object, std::string_view name) {
  std::map<std::string, std::string> texts;
  for (const auto& [key, value] : field_in(object, name).items()) {
    if (value.is_string()) texts[key] = value.get<std::string>();
  }
  return texts;
}

std::string plain_text(const Json& value) {
  return value.is_string() ? value.get<std::string>() : printed(value);
}

}  // namespace cluster::json
