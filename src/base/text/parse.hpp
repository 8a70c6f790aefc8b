// Takes text apart: into fields, and into numbers. For a number that a user typed, use the parsers
// of cluster/text.hpp, whose errors name the limits.
#pragma once

#include <charconv>
#include <cstddef>
#include <optional>
#include <string_view>
#include <vector>

namespace cluster {

enum class EmptyFields : bool { keep, drop };

// Returns the fields between any of the characters in `separators`. An empty text has one empty
// field. With the default `Field`, the result refers to `text`.
template <class Field = std::string_view>
std::vector<Field> split(std::string_view text, std::string_view separators,
                         EmptyFields empty = EmptyFields::keep) {
  std::vector<Field> fields;
  for (;;) {
    const std::size_t end = text.find_first_of(separators);
    const std::string_view field = text.substr(0, end);
    if (!field.empty() || empty == EmptyFields::keep) fields.emplace_back(field);
    if (end == std::string_view::npos) return fields;
    text.remove_prefix(end + 1);
  }
}

// Removes the number at the start of `text` and returns it. Returns nothing, and leaves `text`
// unchanged, if there is none or it does not fit into `T`. Neither spaces nor "+" may precede it.
// `form` is the base of an integer, or the `std::chars_format` of a real number.
template <class T, class... Form>
std::optional<T> take_number(std::string_view& text, Form... form) {
  T value{};
  const auto [end, failure] =
      std::from_chars(text.data(), text.data() + text.size(), value, form...);
  if (failure != std::errc{}) return std::nullopt;
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  return value;
}

// Like `take_number`, for a text that has nothing but the number.
template <class T, class... Form>
std::optional<T> to_number(std::string_view text, Form... form) {
  const std::optional<T> value = take_number<T>(text, form...);
  return text.empty() ? value : std::nullopt;
}

}  // namespace cluster
