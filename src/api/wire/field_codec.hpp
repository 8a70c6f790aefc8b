// Encodes structs with Cap'n Proto from the lists of their fields (cluster/fields.hpp), without
// code for each type. A member is encoded as the field of the same name: `size_max` as `sizeMax`.
//
//   void write(schema::admin::GetTasks::Builder out, const GetTasks& value) {
//     write_fields(out, value);
//   }
//   GetTasks read(Decoding& decoding, schema::admin::GetTasks::Reader in) {
//     return read_fields<GetTasks>(decoding, in);
//   }
//
// Further rules:
//   - A struct that the schema has no field for is spread: its members are fields of the same
//     schema struct. So `StartExec::size` is encoded as `rows` and `columns`.
//   - A struct with one member can be encoded as that member alone: `StopJobRequest` as a text.
//   - A variant is the unnamed union of its schema struct (`Alternatives` in base/shape.hpp).
//   - A map is a list of structs with two fields, the key and the value.
//   - Only structs can be `std::optional`. Empty texts and lists are omitted, which readers can't
//     see.
//   - Types without a description have a `CustomForm`.
// The first use of a type checks all of this, and aborts with what does not fit.
//
// Readers check ids, enums, durations, times and amounts like those of capnp_io.hpp.
#pragma once

#include <capnp/any.h>
#include <capnp/schema.h>

#include <cstdint>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "api/wire/shared_shapes.hpp"
#include "base/shape.hpp"
#include "runtime/framing/capnp_io.hpp"

namespace cluster::wire {

// Encodes a type by functions of its own: as a struct, or else as a text, data or list.
struct CustomForm {
  const Shape* shape = nullptr;
  void (*write_struct)(capnp::AnyStruct::Builder, const void*) = nullptr;
  void (*read_struct)(Decoding&, capnp::AnyStruct::Reader, void*) = nullptr;
  void (*write_pointer)(capnp::AnyPointer::Builder, const void*) = nullptr;
  void (*read_pointer)(Decoding&, capnp::AnyPointer::Reader, void*) = nullptr;
};
// The forms of types that several messages share (custom_forms.cpp).
std::span<const CustomForm> common_forms();

// Makes the form of a type with the functions `void write(Wire::Builder, const T&)` and
// `T read(Decoding&, Wire::Reader)`. `Wire` is a struct of the schema.
template <class T, class Wire, auto write, auto read>
CustomForm struct_form() {
  return {
      .shape = &shape_of<T>(),
      .write_struct =
          [](capnp::AnyStruct::Builder out, const void* value) {
            write(out.as<Wire>(), *static_cast<const T*>(value));
          },
      .read_struct = [](Decoding& decoding, capnp::AnyStruct::Reader in,
                        void* value) { *static_cast<T*>(value) = read(decoding, in.as<Wire>()); }};
}

// Makes the form of a type that is encoded as a text, by `Result<T> parse(std::string_view)` and
// `std::string print(const T&)`.
template <class T, auto print, auto parse>
CustomForm text_form() {
  return {.shape = &shape_of<T>(),
          .write_pointer =
              [](capnp::AnyPointer::Builder out, const void* value) {
                out.setAs<capnp::Text>(to_text(print(*static_cast<const T*>(value))));
              },
          .read_pointer =
              [](Decoding& decoding, capnp::AnyPointer::Reader in, void* value) {
                Result<T> parsed = parse(from_text(in.getAs<capnp::Text>()));
                if (!parsed) return decoding.fail(parsed.error().context);
                *static_cast<T*>(value) = *std::move(parsed);
              }};
}

// Encodes values of one type as one struct of a schema. Immutable, and slow to make.
class FieldCodec {
 public:
  // `forms` are used beside `common_forms()`, and must outlive the codec.
  FieldCodec(const Shape&, capnp::StructSchema, std::span<const CustomForm> forms = {});
  ~FieldCodec();

  void write(capnp::AnyStruct::Builder, const void* value) const;
  // `value` must be as its constructor made it.
  void read(Decoding&, capnp::AnyStruct::Reader, void* value) const;

 private:
  struct Plan;
  friend class FieldBinder;
  std::unique_ptr<const Plan> plan_;
};

template <class T, class Wire>
const FieldCodec& codec_of() {
  // This is never destroyed, like the description.
  static const FieldCodec& codec = *new FieldCodec(shape_of<T>(), capnp::Schema::from<Wire>());
  return codec;
}

template <class Builder, class T>
void write_fields(Builder out, const T& value) {
  codec_of<T, typename Builder::Builds>().write(std::move(out), &value);
}

template <class T, class Reader>
T read_fields(Decoding& decoding, Reader in) {
  T value{};
  codec_of<T, typename Reader::Reads>().read(decoding, in, &value);
  return value;
}

// Encodes structs that describe their fields. Nothing is written for an empty list.
template <class Init, class Item>
void write_items(Init init, const std::vector<Item>& items) {
  if (items.empty()) return;
  auto list = init(list_size(items));
  for (unsigned i = 0; i < list.size(); ++i) write_fields(list[i], items[i]);
}
template <class Item, class Wire>
std::vector<Item> read_items(Decoding& decoding, const Wire& in) {
  std::vector<Item> items;
  items.reserve(in.size());
  for (auto one : in) items.push_back(read_fields<Item>(decoding, one));
  return items;
}

}  // namespace cluster::wire
