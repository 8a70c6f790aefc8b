// The part of fields.hpp that the log's headers need. Its names are common words, so they have a
// namespace of their own. Programs do not need this header.
#pragma once

#include <array>
#include <cstddef>
#include <string_view>

// Costs nothing until somebody asks for the list.
#define CLUSTER_FIELDS(...)                 \
  void list_fields(auto& list) const {      \
    using namespace ::cluster::field_lists; \
    list(#__VA_ARGS__, __VA_ARGS__);        \
  }

namespace cluster::field_lists {

// A list of fields says this about one member beyond its type: `job | may_be_empty`.
struct FieldNote {
  bool is_lenient = false;  // Readers accept an empty id, or any amount.
  std::string_view name{};  // Its name in encoded messages, if that differs.
  // A later format of the cluster's state added this member and those after it.
  bool is_added = false;
};
inline constexpr FieldNote added_later{.is_added = true};
inline constexpr FieldNote may_be_empty{.is_lenient = true};  // For ids.
inline constexpr FieldNote any_amount{.is_lenient = true};
constexpr FieldNote named(std::string_view name) { return {.name = name}; }

template <class T>
struct NotedMember {
  const T& member;
  FieldNote note;
};
template <class T>
constexpr NotedMember<T> operator|(const T& member, FieldNote note) {
  return {member, note};
}
template <class T>
constexpr NotedMember<T> operator|(NotedMember<T> noted, FieldNote more) {
  noted.note.is_lenient |= more.is_lenient;
  noted.note.is_added |= more.is_added;
  if (!more.name.empty()) noted.note.name = more.name;
  return noted;
}

// For enums of headers that do not include fields.hpp, whose `Words` inherits from this.
template <class T>
struct EnumWords;

template <class T>
concept HasEnumWords = requires {
  EnumWords<T>::all;
};

constexpr std::string_view word_at(const auto& words, auto value) {
  const auto number = static_cast<std::size_t>(value);
  return number < words.size() ? words[number] : "unknown";
}

}  // namespace cluster::field_lists

namespace cluster {

template <field_lists::HasEnumWords T>
constexpr std::string_view word_of(T value) {
  return field_lists::word_at(field_lists::EnumWords<T>::all, value);
}

}  // namespace cluster
