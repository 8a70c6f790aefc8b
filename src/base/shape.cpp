#include "base/shape.hpp"

#include <algorithm>
#include <cstring>

#include "base/check.hpp"

namespace cluster {

std::uint64_t load_number(const void* from, std::size_t size) {
  const auto load = [&](auto number) {
    std::memcpy(&number, from, sizeof(number));
    return std::uint64_t{number};
  };
  return size == 1   ? load(std::uint8_t{})
         : size == 2 ? load(std::uint16_t{})
         : size == 4 ? load(std::uint32_t{})
                     : load(std::uint64_t{});
}

void store_number(void* to, std::size_t size, std::uint64_t value) {
  const auto store = [&](auto number) {
    number = static_cast<decltype(number)>(value);
    std::memcpy(to, &number, sizeof(number));
  };
  if (size == 1) store(std::uint8_t{});
  if (size == 2) store(std::uint16_t{});
  if (size == 4) store(std::uint32_t{});
  if (size == 8) store(std::uint64_t{});
}

bool equal(const Shape& shape, const void* a, const void* b) {
  using Kind = Shape::Kind;
  const auto at = [](const void* value, std::size_t offset) -> const void* {
    return static_cast<const char*>(value) + offset;
  };
  switch (shape.kind) {
    case Kind::real: return shapes::as<double>(a) == shapes::as<double>(b);
    case Kind::text:
    case Kind::bytes:
    case Kind::name: return shape.text(a) == shape.text(b);
    case Kind::record:
      for (const ShapeMember& member : shape.members) {
        if (!equal(*member.shape, member.in(a), member.in(b))) return false;
      }
      return true;
    case Kind::list:
    case Kind::optional: {
      const std::size_t count = shape.count(a);
      if (shape.count(b) != count) return false;
      for (std::size_t i = 0; i < count; ++i) {
        const std::size_t offset = i * shape.item->size;
        if (!equal(*shape.item, at(shape.content(a), offset), at(shape.content(b), offset))) {
          return false;
        }
      }
      return true;
    }
    case Kind::map:
      return std::ranges::equal(
          shape.entries(a), shape.entries(b), [&](const ShapeEntry& one, const ShapeEntry& other) {
            return *one.key == *other.key && equal(*shape.item, one.item, other.item);
          });
    case Kind::variant:
    case Kind::custom: CLUSTER_CHECK(false, "this type can be compared"); return false;
    default: return load_number(a, shape.size) == load_number(b, shape.size);
  }
}

namespace shapes {

void MemberList::add(const void* member, const Shape& shape, FieldNote note) {
  const std::size_t end = names_.find(',');
  const std::string_view text = names_.substr(0, end);
  names_ =
      end == std::string_view::npos ? "" : names_.substr(names_.find_first_not_of(' ', end + 1));
  members_.push_back(
      {.name = text.substr(0, text.find(' ')),
       .shape = &shape,
       .offset = static_cast<std::size_t>(static_cast<const char*>(member) - object_),
       .note = note});
}

void Description<std::string>::fill(Shape& shape) {
  shape.kind = Shape::Kind::text;
  shape.text = [](const void* value) { return ByteView(as<std::string>(value)); };
  shape.set_text = [](void* value, ByteView text) { as<std::string>(value).assign(text); };
}

void Description<Bytes>::fill(Shape& shape) {
  shape.kind = Shape::Kind::bytes;
  shape.text = [](const void* value) { return as<Bytes>(value).view(); };
  shape.set_text = [](void* value, ByteView text) { as<Bytes>(value) = Bytes(text); };
}

}  // namespace shapes
}  // namespace cluster
