// Describes the types of `Client` at run time. They differ from `shape_of<T>()`, which serves the
// wire and the stored forms: here every record shows its members under their names in C++, every
// enum has words, and both have their documentation.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "base/shape.hpp"
#include "cluster/resources.hpp"
#include "cluster/types.hpp"

namespace cluster::client_json {

// Its `item` and the shapes of its members are also `Type`s.
struct Type : Shape {
  std::string_view name{};  // Only records and enums have one.
  std::string_view description{};
  std::vector<std::string_view> member_descriptions{};
};
inline const Type& as_type(const Shape& shape) { return static_cast<const Type&>(shape); }

template <class T>
const Type& type_of();

// tools/bindings generates a `describe` for each record and enum, from these three functions.
void set_record(Type&, const char* name, const char* description);
void add_member(Type&, const void* member, const Type&, const char* name, const char* description);
void set_enum(Type&, std::span<const std::string_view> words, const char* name,
              const char* description);

template <class T>
void add(Type& type, const T& member, const char* name, const char* description) {
  add_member(type, &member, type_of<T>(), name, description);
}

// Numbers, texts and times are described as for the wire.
template <class T>
void describe(Type& type, const T&) {
  static_assert(!std::is_aggregate_v<T>, "this source lacks the description of this record");
  shapes::Description<T>::fill(type);
  if (type.kind == Shape::Kind::name) type.kind = Shape::Kind::text;
}
template <class Item>
void describe(Type& type, const std::vector<Item>&) {
  shapes::Description<std::vector<Item>>::fill(type, type_of<Item>());
}
template <class Item>
void describe(Type& type, const std::optional<Item>&) {
  shapes::Description<std::optional<Item>>::fill(type, type_of<Item>());
}
template <class Item>
void describe(Type& type, const std::map<std::string, Item>&) {
  shapes::Description<std::map<std::string, Item>>::fill(type, type_of<Item>());
}
// These two are the only custom types.
inline void describe(Type&, const Endpoint&) {}
inline void describe(Type&, const Resources&) {}

// For records and enums, only table.cpp and noted_records.cpp may call this.
template <class T>
const Type& type_of() {
  // This is never destroyed, because static objects may convert values when the program ends.
  static const Type& type = *[] {
    auto* made = new Type();
    const T* plain = new T{};
    made->size = sizeof(T);
    made->plain = plain;
    describe(*made, *plain);
    return made;
  }();
  return type;
}

// Returns the value in the form that cluster/client/json.hpp describes.
std::string encode(const Shape&, const void* value);

}  // namespace cluster::client_json
