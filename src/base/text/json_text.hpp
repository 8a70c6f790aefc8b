// Reads and prints values of the JSON library. Its parser and its printer are templates that take
// seconds to compile, so all sources call these functions instead of `parse` and `dump`.
//
// `Json` is `nlohmann::json` or `nlohmann::ordered_json`.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

#include "cluster/result.hpp"

// Functions directly in `cluster` are public, and name no types of other libraries.
namespace cluster {
inline namespace json_text {

// Replaces bytes that are not UTF-8. Without an indent, the text has one line.
std::string printed(const nlohmann::json&, int indent = -1);
std::string printed(const nlohmann::ordered_json&, int indent = -1);

// Returns "" unless `object` is an object whose member `name` is a string.
std::string text_in(const nlohmann::json& object, std::string_view name);

// Returns a value that `is_discarded()` if the text is not JSON.
template <class Json>
Json json_from(std::string_view text);

// The error says where the text is wrong: "parse error at line 3, column 7: ...". The parser calls
// `watch` for each part that it has read.
template <class Json>
Result<Json> checked_json_from(std::string_view text, typename Json::parser_callback_t watch = {});

}  // namespace json_text
}  // namespace cluster
