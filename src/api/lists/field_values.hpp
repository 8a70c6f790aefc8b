// Writes the values of a `FieldTable`, and derives their schemas from their C++ types.
//
// Strings, names, times, endpoints, resources and enums are JSON strings. An empty optional is
// null, a map is an object, and any other range is an array.
#pragma once

#include <concepts>
#include <cstdint>
#include <optional>
#include <ranges>
#include <string>
#include <string_view>
#include <type_traits>

#include "base/text/json_writer.hpp"
#include "cluster/fields.hpp"
#include "cluster/listing.hpp"
#include "cluster/resources.hpp"
#include "cluster/text.hpp"

namespace cluster::operators {

class ObjectTable;

// JSON has `value`. A list shows `text` instead, unless it is empty.
template <class T>
struct WithText {
  T value;
  std::string text;
};
template <class T>
WithText<T> with_text(T value, std::string text) {
  return {std::move(value), std::move(text)};
}

// One complete JSON value. Its schema is "object" unless the field has a `SchemaType`.
struct RawJson {
  std::string json;
};

// Receives one value, either as JSON or as the cell of a list.
struct FieldOutput {
  JsonWriter* json = nullptr;
  Cell* cell = nullptr;
  WallTime now{};               // For the ages in lists.
  bool keeps_fraction = false;  // Writes 4.0 instead of 4.

  void put_null() const;
  void put_bool(bool) const;
  void put_signed(std::int64_t) const;
  void put_unsigned(std::uint64_t) const;
  void put_real(double) const;
  void put_string(std::string_view) const;
  void put_raw(std::string_view text) const;
  void put_object(const ObjectTable&, const void* record) const;
};

// Writes a key that may contain any characters.
void write_key(JsonWriter&, std::string_view name);

namespace field_values {

template <class T, template <class> class Template>
constexpr bool is_a = false;
template <class T, template <class> class Template>
inline constexpr bool is_a<Template<T>, Template> = true;

template <class T>
concept TextLike = std::convertible_to<const T&, std::string_view>;
template <class T>
concept Map = requires {
  typename T::mapped_type;
};

// Returns the type in the notation of openapi/schemas.hpp. `item` names the schema of `Item`.
template <class T, class Item>
std::string type_of(std::string_view item) {
  if constexpr (std::same_as<T, Item>) {
    return std::string(item);
  } else if constexpr (is_a<T, WithText>) {
    return type_of<decltype(T::value), Item>(item);
  } else if constexpr (is_a<T, std::optional>) {
    return type_of<typename T::value_type, Item>(item).append("|null");
  } else if constexpr (std::integral<T>) {
    return std::same_as<T, bool> ? "boolean" : "integer";
  } else if constexpr (std::floating_point<T> || std::same_as<T, Scalar>) {
    return "number";
  } else if constexpr (Map<T>) {
    return std::string("{").append(type_of<typename T::mapped_type, Item>(item)).append("}");
  } else if constexpr (std::ranges::range<T> && !TextLike<T>) {
    return std::string("[").append(type_of<typename T::value_type, Item>(item)).append("]");
  } else {
    return std::same_as<T, RawJson> ? "object" : "string";
  }
}

template <class T>
void put_as_string(const FieldOutput& out, const T& value) {
  if constexpr (TextLike<T>) {
    out.put_string(value);
  } else if constexpr (std::is_enum_v<T>) {
    out.put_string(word_of(value));
  } else if constexpr (is_a<T, Name>) {
    out.put_string(value.value());
  } else if constexpr (std::same_as<T, WallTime>) {
    out.put_string(utc_text(value));
  } else if constexpr (std::same_as<T, Resources>) {
    out.put_string(value.to_string());
  } else {
    static_assert(std::same_as<T, Endpoint>, "a field of this type needs a nested table");
    out.put_string(to_string(value));
  }
}

// `table` describes the values of type `Item`.
template <class Item, class T>
void put(const FieldOutput& out, const T& value, const ObjectTable* table) {
  if constexpr (std::same_as<T, Item>) {
    out.put_object(*table, &value);
  } else if constexpr (is_a<T, WithText>) {
    put<Item>(out, value.value, table);
    if (out.cell != nullptr) out.cell->text = value.text;
  } else if constexpr (is_a<T, std::optional>) {
    value ? put<Item>(out, *value, table) : out.put_null();
  } else if constexpr (std::same_as<T, bool>) {
    out.put_bool(value);
  } else if constexpr (std::signed_integral<T>) {
    out.put_signed(value);
  } else if constexpr (std::unsigned_integral<T>) {
    out.put_unsigned(value);
  } else if constexpr (std::floating_point<T>) {
    out.put_real(value);
  } else if constexpr (std::same_as<T, Scalar>) {
    out.put_real(value.to_double());
    if (out.cell != nullptr) out.cell->text = value.to_string();
  } else if constexpr (std::same_as<T, RawJson>) {
    out.put_raw(value.json);
  } else if constexpr (TextLike<T> || !std::ranges::range<T>) {
    put_as_string(out, value);
  } else if (out.cell != nullptr) {
    if constexpr (std::same_as<T, Cell::Labels>) {
      out.cell->value = value;
    } else {
      JsonWriter json(out.cell->value.emplace<Cell::Structure>().json);
      put<Item>({.json = &json, .keeps_fraction = true}, value, table);
    }
  } else if constexpr (Map<T>) {
    out.json->open_object();
    for (const auto& [name, item] : value) {
      write_key(*out.json, name);
      put<Item>(out, item, table);
    }
    out.json->close_object();
  } else {
    out.json->open_array();
    for (const auto& item : value) put<Item>(out, item, table);
    out.json->close_array();
  }
}

}  // namespace field_values
}  // namespace cluster::operators
