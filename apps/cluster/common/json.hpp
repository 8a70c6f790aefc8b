// Reads and prints the JSON of commands.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

namespace cluster::app {

using Json = nlohmann::ordered_json;

// Returns a value that `is_discarded()` if the text is not JSON.
Json parse_json(std::string_view text);
// Replaces bytes that are not UTF-8. Without an indent, the text has one line.
std::string dump_json(const Json&, int indent = -1);
// Prints the result of `--json`, indented, on standard output.
void print_json(const Json&);

}  // namespace cluster::app
