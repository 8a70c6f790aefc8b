// Lists of types, such as all messages of a protocol, optionally with a name for each.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <string_view>
#include <type_traits>
#include <variant>

namespace cluster {

template <class... Types>
struct TypeList {
  using Variant = std::variant<Types...>;
  static constexpr std::size_t size = sizeof...(Types);
  template <class T>
  static constexpr bool has = (std::is_same_v<T, Types> || ...);
};

// T is in one of these lists.
template <class T, class... Lists>
concept In = (Lists::template has<T> || ...);

// A text that can be an argument of a template.
template <std::size_t size>
struct FixedText {
  constexpr FixedText(const char (&from)[size]) { std::copy_n(from, size, text); }
  char text[size];
};

// One type of a `NamedTypes`.
template <FixedText text, class T>
struct Named {
  using Type = T;
  static constexpr std::string_view name = text.text;
};

// The types of a variant with a name for each, such as the union member that encodes it.
template <class... Of>
struct NamedTypes : TypeList<typename Of::Type...> {
  using List = NamedTypes;
  static constexpr std::array<std::string_view, sizeof...(Of)> names{Of::name...};
};

// Joins several `NamedTypes` to one.
template <class... Lists>
struct JoinedTypes;
template <class... Types>
struct JoinedTypes<NamedTypes<Types...>> : NamedTypes<Types...> {};
template <class... Types, class... More, class... Rest>
struct JoinedTypes<NamedTypes<Types...>, NamedTypes<More...>, Rest...>
    : JoinedTypes<NamedTypes<Types..., More...>, Rest...> {};

// Gives names to the alternatives of a variant. In a list of both, they cannot get out of step:
//   using Bodies = NamedTypes<Named<"getStatus", GetStatus>, Named<"getTasks", GetTasks>>;
//   using Body = Bodies::Variant;
//   template <> struct Alternatives<Body> : Bodies {};
template <class Variant>
struct Alternatives;

}  // namespace cluster
