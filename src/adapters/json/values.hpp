// Parses JSON, and looks up the fields of values that need no validation, such as stored records.
// `ObjectReader` (object_reader.hpp) reads what a user has written. To write JSON, build a `Json`
// and call `printed` (base/text/json_text.hpp).
#pragma once

#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "base/text/json_text.hpp"
#include "cluster/result.hpp"

namespace cluster::json {

using Json = nlohmann::json;

// Parses JSON that anybody may have written. The error says where it is wrong.
Result<Json> parse_json(std::string_view text);
Json parse_object(std::string_view text);  // Any other text gives an empty object.

// Like `text_in`, these accept any value and never throw. They return null or an empty value for a
// field that is missing or has another type.
const Json& field_in(const Json& object, std::string_view name);
std::int64_t number_in(const Json& object, std::string_view name);
Json list_in(const Json& object, std::string_view name);
Json object_in(const Json& object, std::string_view name);
// These omit the items that are no strings. A single string counts as a list of one.
std::vector<std::string> texts_in(const Json& object, std::string_view name);
std::map<std::string, std::string> map_in(const Json& object, std::string_view name);

// Returns a string without its quotes, and any other value as JSON.
std::string plain_text(const Json&);

}  // namespace cluster::json
