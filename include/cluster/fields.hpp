// Lists of a struct's members with their names. Conversions, comparisons and tests are derived from
// such a list, so that a new member is added in one place beside its struct.
//
// Messages and records list their members inside the struct:
//
//   struct GetTasks {
//     JobId job;
//     std::uint32_t limit = 1000;
//     CLUSTER_FIELDS(job | may_be_empty, limit)
//   };
//
// The library derives its encodings, the records of its bindings and its OpenAPI document from
// these lists. Programs do not need this header.
#pragma once

#include <array>
#include <cstddef>
#include <string_view>

// Costs nothing until somebody asks for the list.
#define CLUSTER_FIELDS(...) \
  void list_fields(auto& list) const { list(#__VA_ARGS__, __VA_ARGS__); }

namespace cluster {

template <class T>
struct Fields;  // See CLUSTER_FIELDS_OF.

// Lists the members of a struct that cannot do it itself, in the form of CLUSTER_FIELDS.
#define CLUSTER_FIELDS_OF(T, ...) \
  template <>                     \
  struct Fields<T> : T {          \
    CLUSTER_FIELDS(__VA_ARGS__)   \
  }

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

// `Words<E>::all[n]` is the word for the value n of an enum.
template <class T>
struct Words;

template <class T>
concept HasWords = requires {
  Words<T>::all;
};

template <HasWords T>
constexpr std::string_view word_of(T value) {
  const auto number = static_cast<std::size_t>(value);
  return number < Words<T>::all.size() ? Words<T>::all[number] : "unknown";
}

}  // namespace cluster
