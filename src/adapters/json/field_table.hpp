// Says for every field of an object that was written for another system what becomes of it here.
//
// Conversions read objects with `FieldReader` (field_reader.hpp), which compiles only for fields
// that a table calls converted, and reports all others that an object has. So no field is lost
// silently. A test compares the lists in docs/applications/import.md with these tables.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace cluster::json {

enum class Support : std::uint8_t { converted, without_effect, unsupported };

struct FieldGroup {
  Support support = Support::converted;
  std::string_view names{};  // With spaces between them.
  std::string_view why{};    // Why they are not converted: "tasks have no terminal".
  bool is_fatal = false;     // Without them, the application would break or be exposed.
};

struct FieldTable {
  std::string_view object;  // Its name in the documentation: "container".
  std::array<FieldGroup, 12> groups{};
};

constexpr bool has_word(std::string_view words, std::string_view word) {
  while (!words.empty()) {
    const std::size_t end = std::min(words.find(' '), words.size());
    if (words.substr(0, end) == word) return true;
    words.remove_prefix(std::min(end + 1, words.size()));
  }
  return false;
}

// Not a pointer: with -fsanitize=null, gcc 12 cannot compare one with null at compile time.
constexpr std::optional<FieldGroup> find_field(const FieldTable& table, std::string_view name) {
  for (const FieldGroup& group : table.groups) {
    if (has_word(group.names, name)) return group;
  }
  return std::nullopt;
}

}  // namespace cluster::json
