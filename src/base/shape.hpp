// Describes types at run time, so that a conversion is one ordinary function over a pointer and a
// `Shape`, instead of a template that the compiler repeats for each type. Codecs for Cap'n Proto
// (api/wire/field_codec.hpp) and random values for tests work this way.
//
//   const Shape& shape = shape_of<wire::GetTasks>();   // Made at the first call.
//   shape.members[0].name;                             // "job"
//
// A struct needs a list of its members (fields.hpp), and an enum needs `Words` or its last value:
//
//   enum class ExecKind : std::uint8_t { command = 0, terminal = 1 };
//   constexpr ExecKind last_value(ExecKind) { return ExecKind::terminal; }
//
// Other types can be `Custom`: a conversion has a function of its own for each of them. No type may
// contain itself.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "base/compiled_variant.hpp"
#include "cluster/fields.hpp"
#include "cluster/resources.hpp"
#include "cluster/types.hpp"

namespace cluster {

struct Shape;

struct ShapeMember {
  std::string_view name{};  // The member of a struct, or the name of a variant's alternative.
  const Shape* shape = nullptr;
  std::size_t offset = 0;  // In bytes from the beginning of the struct.
  FieldNote note{};

  std::string_view key() const { return note.name.empty() ? name : note.name; }  // In JSON.
  // Returns the address of this member in a struct.
  const void* in(const void* record) const { return static_cast<const char*>(record) + offset; }
  void* in(void* record) const { return static_cast<char*>(record) + offset; }
};

struct ShapeEntry {  // Describes an entry of a map.
  const std::string* key;
  const void* item;
};

struct Shape {
  enum class Kind : std::uint8_t {
    // These are stored as a number of `size` bytes.
    boolean,
    number,  // Unsigned; also `Id` and `Position`.
    signed_number,
    choice,  // An enum.
    duration,
    wall_time,
    amount,  // `Scalar`
    real,    // `double`

    // These have `text` and `set_text`.
    text,
    bytes,
    name,  // `Name`: an id of [A-Za-z0-9._-].

    record,    // A struct with `members`.
    list,      // `std::vector`
    map,       // `std::map` with text as keys.
    optional,  // `std::optional`
    variant,   // `std::variant` or `CompiledVariant`, whose alternatives are `members`.
    custom
  };

  Kind kind = Kind::custom;
  std::size_t size = 0;                       // sizeof(T)
  std::uint64_t last = 0;                     // choice: its last value.
  std::span<const std::string_view> words{};  // choice: the word for each value, or none.
  const void* plain = nullptr;                // record: a value as its constructor makes it.
  std::string_view subject{};                 // name: what it identifies: "agent".
  const Shape* item = nullptr;                // list, map, optional: what it contains.
  std::vector<ShapeMember> members{};

  ByteView (*text)(const void*) = nullptr;
  void (*set_text)(void*, ByteView) = nullptr;

  // For list, map, optional and variant.
  std::size_t (*count)(const void*) = nullptr;    // variant: the number of its alternative.
  const void* (*content)(const void*) = nullptr;  // The first item, or the only one.
  // list: resizes it. variant: changes it to the alternative `n`. Returns the new content.
  void* (*make)(void*, std::size_t n) = nullptr;

  // For map: its entries in order, and the entry of a key, which is added if it is missing.
  std::vector<ShapeEntry> (*entries)(const void*) = nullptr;
  void* (*entry)(void*, const std::string& key, bool& is_new) = nullptr;
};

template <class T>
const Shape& shape_of();

// Compares the listed members. Not for variants and custom types.
bool equal(const Shape&, const void* a, const void* b);

// Numbers of `Shape::size` bytes.
std::uint64_t load_number(const void* from, std::size_t size);
void store_number(void* to, std::size_t size, std::uint64_t value);

// Says what an id identifies, for errors. Declare such a function beside each further type of ids.
constexpr std::string_view subject_of(const AgentId*) { return "agent"; }
constexpr std::string_view subject_of(const FrameworkId*) { return "framework"; }
constexpr std::string_view subject_of(const TaskId*) { return "task"; }
constexpr std::string_view subject_of(const JobId*) { return "job"; }

namespace shapes {

// Adds the names in "job | may_be_empty, limit", as CLUSTER_FIELDS writes them, to the members.
class MemberList {
 public:
  MemberList(const void* object, std::vector<ShapeMember>& members)
      : object_(static_cast<const char*>(object)), members_(members) {}

  template <class... T>
  void operator()(std::string_view names, const T&... members) {
    names_ = names;
    (add(members), ...);
  }

 private:
  template <class T>
  void add(const T& member) {
    add(&member, shape_of<T>(), {});
  }
  template <class T>
  void add(const NotedMember<T>& noted) {
    add(&noted.member, shape_of<T>(), noted.note);
  }
  void add(const void* member, const Shape&, FieldNote);

  const char* object_;
  std::vector<ShapeMember>& members_;
  std::string_view names_;
};

template <class T>
concept ListsItself = requires(const T& value, MemberList& list) {
  value.list_fields(list);
};
template <class T>
concept IsListedOutside = requires(const Fields<T>& value, MemberList& list) {
  value.list_fields(list);
};
template <class T>
concept HasLastValue = requires(T value) {
  last_value(value);
};

template <class T>
const T& as(const void* value) {
  return *static_cast<const T*>(value);
}
template <class T>
T& as(void* value) {
  return *static_cast<T*>(value);
}

// Marks a type that no conversion looks into:
//   template <> struct shapes::Description<Resources> : shapes::Custom {};
struct Custom {
  static void fill(Shape&) {}
};

template <class T>
struct Description {
  static void fill(Shape& shape) {
    static_assert(!std::is_arithmetic_v<T>, "this kind of number has no description");
    if constexpr (HasWords<T>) {
      shape.kind = Shape::Kind::choice;
      shape.last = Words<T>::all.size() - 1;
      shape.words = Words<T>::all;
    } else if constexpr (std::is_enum_v<T>) {
      static_assert(HasLastValue<T>, "declare `constexpr T last_value(T)` beside the enum");
      shape.kind = Shape::Kind::choice;
      shape.last = static_cast<std::uint64_t>(last_value(T{}));
    } else if constexpr (ListsItself<T>) {
      const T& plain = *new T{};  // It lives as long as the description.
      shape.kind = Shape::Kind::record;
      shape.plain = &plain;
      MemberList list(&plain, shape.members);
      plain.list_fields(list);
    } else if constexpr (IsListedOutside<T>) {
      const Fields<T>& plain = *new Fields<T>{};
      shape.kind = Shape::Kind::record;
      shape.plain = static_cast<const T*>(&plain);
      MemberList list(static_cast<const T*>(&plain), shape.members);
      plain.list_fields(list);
    } else {
      static_assert(std::is_empty_v<T>, "list its fields, or say that it is `Custom`");
      shape.kind = Shape::Kind::record;
    }
  }
};

template <Shape::Kind kind>
struct Number {
  static void fill(Shape& shape) { shape.kind = kind; }
};
template <>
struct Description<bool> : Number<Shape::Kind::boolean> {};
template <>
struct Description<std::uint8_t> : Number<Shape::Kind::number> {};
template <>
struct Description<std::uint16_t> : Number<Shape::Kind::number> {};
template <>
struct Description<std::uint32_t> : Number<Shape::Kind::number> {};
template <>
struct Description<std::uint64_t> : Number<Shape::Kind::number> {};
template <class Tag>
struct Description<Id<Tag>> : Number<Shape::Kind::number> {};
template <>
struct Description<Position> : Number<Shape::Kind::number> {};
template <>
struct Description<std::int32_t> : Number<Shape::Kind::signed_number> {};
template <>
struct Description<std::int64_t> : Number<Shape::Kind::signed_number> {};
template <>
struct Description<Duration> : Number<Shape::Kind::duration> {};
template <>
struct Description<WallTime> : Number<Shape::Kind::wall_time> {};
template <>
struct Description<Scalar> : Number<Shape::Kind::amount> {};
template <>
struct Description<double> : Number<Shape::Kind::real> {};

template <>
struct Description<std::string> {
  static void fill(Shape&);
};
template <>
struct Description<Bytes> {
  static void fill(Shape&);
};

template <class Tag>
struct Description<Name<Tag>> {
  using T = Name<Tag>;
  static void fill(Shape& shape) {
    shape.kind = Shape::Kind::name;
    shape.subject = subject_of(static_cast<const T*>(nullptr));
    shape.text = [](const void* value) { return ByteView(as<T>(value).value()); };
    shape.set_text = [](void* value, ByteView text) { as<T>(value) = T(std::string(text)); };
  }
};

template <class Item>
struct Description<std::vector<Item>> {
  using T = std::vector<Item>;
  static void fill(Shape& shape) { fill(shape, shape_of<Item>()); }
  static void fill(Shape& shape, const Shape& item_shape) {
    shape.kind = Shape::Kind::list;
    shape.item = &item_shape;
    shape.count = [](const void* value) { return as<T>(value).size(); };
    shape.content = [](const void* value) -> const void* { return as<T>(value).data(); };
    shape.make = [](void* value, std::size_t n) -> void* {
      as<T>(value).resize(n);
      return as<T>(value).data();
    };
  }
};

template <class Item>
struct Description<std::map<std::string, Item>> {
  using T = std::map<std::string, Item>;
  static void fill(Shape& shape) { fill(shape, shape_of<Item>()); }
  static void fill(Shape& shape, const Shape& item_shape) {
    shape.kind = Shape::Kind::map;
    shape.item = &item_shape;
    shape.count = [](const void* value) { return as<T>(value).size(); };
    shape.entries = [](const void* value) {
      std::vector<ShapeEntry> entries;
      for (const auto& [key, item] : as<T>(value)) entries.push_back({&key, &item});
      return entries;
    };
    shape.entry = [](void* value, const std::string& key, bool& is_new) -> void* {
      const auto [place, is_added] = as<T>(value).try_emplace(key);
      is_new = is_added;
      return &place->second;
    };
  }
};

template <class Item>
struct Description<std::optional<Item>> {
  using T = std::optional<Item>;
  static void fill(Shape& shape) { fill(shape, shape_of<Item>()); }
  static void fill(Shape& shape, const Shape& item_shape) {
    shape.kind = Shape::Kind::optional;
    shape.item = &item_shape;
    shape.count = [](const void* value) { return std::size_t{as<T>(value).has_value()}; };
    shape.content = [](const void* value) -> const void* { return &*as<T>(value); };
    shape.make = [](void* value, std::size_t) -> void* { return &as<T>(value).emplace(Item()); };
  }
};

template <class Variant, class... Types>
void describe_alternatives(Shape& shape, const TypeList<Types...>&) {
  shape.kind = Shape::Kind::variant;
  for (const Shape* each : {&shape_of<Types>()...}) shape.members.push_back({.shape = each});
  if constexpr (requires { Alternatives<Variant>::names; }) {
    static_assert(Alternatives<Variant>::names.size() == sizeof...(Types));
    for (std::size_t i = 0; i < sizeof...(Types); ++i) {
      shape.members[i].name = Alternatives<Variant>::names[i];
    }
  }
  shape.count = [](const void* value) { return as<Variant>(value).index(); };
}

template <class... Types>
struct Description<std::variant<Types...>> {
  using T = std::variant<Types...>;
  static void fill(Shape& shape) {
    describe_alternatives<T>(shape, TypeList<Types...>());
    // Every standard library stores the value of a variant at the variant's own address.
    shape.content = [](const void* value) { return value; };
    shape.make = [](void* value, std::size_t n) {
      static constexpr void (*change[])(T&) = {&change_to<Types>...};
      change[n](as<T>(value));
      return value;
    };
  }
  template <class Type>
  static void change_to(T& value) {
    value.template emplace<Type>(Type());  // This constructor is also used for moves.
  }
};

template <class Of>
struct Description<CompiledVariant<Of>> {
  using T = CompiledVariant<Of>;
  static void fill(Shape& shape) {
    describe_alternatives<T>(shape, Alternatives<T>());
    shape.content = [](const void* value) { return as<T>(value).address(); };
    shape.make = [](void* value, std::size_t n) { return as<T>(value).reset(n); };
  }
};

}  // namespace shapes

template <class T>
const Shape& shape_of() {
  // This is never destroyed, because static objects may convert values when the program ends.
  static const Shape& shape = *[] {
    auto* made = new Shape{.size = sizeof(T)};
    shapes::Description<T>::fill(*made);
    return made;
  }();
  return shape;
}

}  // namespace cluster
