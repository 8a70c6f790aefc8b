#include "client/json/api_types.hpp"

#include <algorithm>
#include <cmath>
#include <limits>
#include <variant>

#include "base/check.hpp"
#include "base/text/base64.hpp"
#include "base/text/json_writer.hpp"

namespace cluster::client_json {
namespace {

// Appends to one text, because the lists of a large cluster have tens of megabytes.
class Encoder {
 public:
  explicit Encoder(std::string& out) : out_(out) {}

  void write(const Shape& shape, const void* value) {
    using Kind = Shape::Kind;
    using shapes::as;
    JsonWriter scalar(out_);
    switch (shape.kind) {
      case Kind::boolean: return scalar.value(as<bool>(value));
      case Kind::number: return scalar.value(load_number(value, shape.size));
      case Kind::signed_number:
        return scalar.value(shape.size == 4 ? as<std::int32_t>(value) : as<std::int64_t>(value));
      case Kind::real: return scalar.value(finite(as<double>(value)));
      case Kind::amount: return scalar.raw(as<Scalar>(value).to_string());
      case Kind::duration:
        return scalar.value(std::chrono::duration<double>(as<Duration>(value)).count());
      case Kind::wall_time: return scalar.value(as<WallTime>(value).time_since_epoch().count());
      case Kind::choice: {
        const std::uint64_t number = load_number(value, shape.size);
        return scalar.value(number < shape.words.size() ? shape.words[number] : "unknown");
      }
      case Kind::name:
      case Kind::text: return scalar.value(shape.text(value));
      case Kind::bytes: return write_bytes(shape.text(value));
      case Kind::record: return write_record(shape, value);
      case Kind::list: return write_list(shape, value);
      case Kind::map: return write_map(shape, value);
      case Kind::optional:
        if (shape.count(value) == 0) return scalar.raw("null");
        return write(*shape.item, shape.content(value));
      case Kind::custom:
        if (&shape == &type_of<Resources>()) return write_resources(as<Resources>(value));
        return scalar.value(as<Endpoint>(value) == Endpoint() ? ""
                                                              : to_string(as<Endpoint>(value)));
      case Kind::variant: CLUSTER_CHECK(false, "public records have no variants");
    }
  }

 private:
  // JSON has neither infinity nor NaN.
  static double finite(double number) {
    constexpr double largest = std::numeric_limits<double>::max();
    return std::isnan(number) ? 0 : std::clamp(number, -largest, largest);
  }

  void write_key(std::string_view key) {
    if (out_.back() != '{') out_ += ',';
    append_json_string(key, out_);
    out_ += ':';
  }

  void write_bytes(ByteView bytes) {
    out_ += '"';
    append_base64(bytes, out_);
    out_ += '"';
  }

  void write_record(const Shape& shape, const void* value) {
    out_ += '{';
    for (const ShapeMember& member : shape.members) {
      write_key(member.name);
      write(*member.shape, member.in(value));
    }
    out_ += '}';
  }

  void write_list(const Shape& shape, const void* value) {
    const char* items = static_cast<const char*>(shape.content(value));
    out_ += '[';
    for (std::size_t i = 0; i < shape.count(value); ++i) {
      if (i > 0) out_ += ',';
      write(*shape.item, items + i * shape.item->size);
    }
    out_ += ']';
  }

  void write_map(const Shape& shape, const void* value) {
    out_ += '{';
    for (const auto& [key, item] : shape.entries(value)) {
      write_key(*key);
      write(*shape.item, item);
    }
    out_ += '}';
  }

  void write_resources(const Resources& resources) {
    out_ += '{';
    for (const auto& [name, value] : resources.values()) {
      write_key(name);
      if (const auto* amount = std::get_if<Scalar>(&value)) {
        out_ += amount->to_string();
        continue;
      }
      Resources alone;
      alone.set(name, value);
      append_json_string(alone.to_string().substr(name.size() + 1), out_);
    }
    out_ += '}';
  }

  std::string& out_;
};

}  // namespace

void set_record(Type& type, const char* name, const char* description) {
  type.kind = Shape::Kind::record;
  type.name = name;
  type.description = description;
}

void add_member(Type& record, const void* member, const Type& type, const char* name,
                const char* description) {
  const auto offset = static_cast<const char*>(member) - static_cast<const char*>(record.plain);
  record.members.push_back(
      {.name = name, .shape = &type, .offset = static_cast<std::size_t>(offset)});
  record.member_descriptions.emplace_back(description);
}

void set_enum(Type& type, std::span<const std::string_view> words, const char* name,
              const char* description) {
  type.kind = Shape::Kind::choice;
  type.words = words;
  type.last = words.size() - 1;
  type.name = name;
  type.description = description;
}

std::string encode(const Shape& shape, const void* value) {
  std::string text;
  Encoder(text).write(shape, value);
  return text;
}

}  // namespace cluster::client_json
