// Turns the arguments and results of functions (cluster/functions.hpp) into bytes and back.
//
// Numbers, enums, durations, strings, `Bytes`, pairs, tuples, optionals, arrays, vectors, deques,
// sets and maps need nothing. A struct lists its members, and needs a default constructor:
//
//   struct Box {
//     int x = 0, y = 0, size = 0;
//     CLUSTER_FIELDS(x, y, size)
//   };
//
// Any other type gets a specialization:
//
//   template <>
//   struct cluster::Codec<Matrix> {
//     static void write(ValueWriter& out, const Matrix& matrix) { out.write(matrix.rows()); }
//     static void read(ValueReader& in, Matrix& matrix) { matrix = Matrix(in.read<Rows>()); }
//     static void describe(std::string& shape, int) { shape += "matrix1"; }
//   };
//
// A type's shape is a text that differs whenever the encoding does. It keeps builds with different
// types from misreading each other's values. docs/PROTOCOL.md has the encoding.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <ranges>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include "cluster/field_lists.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster {

template <class T>
struct Codec;

class ValueWriter {
 public:
  template <class T>
  void write(const T& value) {
    Codec<T>::write(*this, value);
  }
  void write_raw(const void* data, std::size_t size) {
    if (size != 0) bytes_.append(static_cast<const char*>(data), size);
  }
  void write_count(std::uint64_t count) {
    for (; count >= 0x80; count >>= 7) bytes_ += static_cast<char>(count | 0x80);
    bytes_ += static_cast<char>(count);
  }
  std::string& bytes() { return bytes_; }

 private:
  std::string bytes_;
};

// Any input is safe. After a failure all reads yield empty values.
class ValueReader {
 public:
  static constexpr int depth_max = 500;  // For structs that contain themselves.

  explicit ValueReader(ByteView bytes) : rest_(bytes) {}

  template <class T>
  void read(T& value) {
    if (++depth_ > depth_max) fail();
    if (!has_failed_) Codec<T>::read(*this, value);
    --depth_;
  }
  template <class T>
  T read() {
    T value{};
    read(value);
    return value;
  }
  // Returns a part of the input with `count` items of this size.
  ByteView read_raw(std::uint64_t count, std::size_t item_size = 1) {
    if (count > rest_.size() / item_size) return fail(), ByteView();
    const ByteView raw = rest_.substr(0, count * item_size);
    rest_.remove_prefix(raw.size());
    return raw;
  }
  // Returns a number of items, each of which takes at least one byte of the remaining input.
  std::size_t read_count() {
    std::uint64_t count = 0;
    for (int shift = 0; shift < 64 && !rest_.empty(); shift += 7) {
      const auto byte = static_cast<unsigned char>(read_raw(1).front());
      count |= std::uint64_t{byte & 0x7fU} << shift;
      if (byte < 0x80 && count <= rest_.size()) return count;
      if (byte < 0x80) break;
    }
    return fail(), 0;
  }

  void fail() {
    has_failed_ = true;
    rest_ = {};
  }
  bool has_failed() const { return has_failed_; }
  bool is_complete() const { return !has_failed_ && rest_.empty(); }

 private:
  ByteView rest_;
  int depth_ = 0;
  bool has_failed_ = false;
};

template <class T>
std::string encode_value(const T& value) {
  ValueWriter out;
  out.write(value);
  return std::move(out.bytes());
}

// Fails with `corrupt` unless the bytes are exactly one T.
template <class T>
Result<T> decode_value(ByteView bytes) {
  if constexpr (std::is_void_v<T>) {
    return {};
  } else {
    ValueReader in(bytes);
    T value = in.read<T>();
    if (in.is_complete()) return value;
    return Error{Errc::corrupt, "a value is not of the expected type, or is nested too deeply"};
  }
}

// `depth` counts the enclosing structs.
template <class T>
std::string shape_of(int depth = 0) {
  std::string shape;
  if constexpr (!std::is_void_v<T>) Codec<T>::describe(shape, depth);
  return shape;
}

namespace cluster_detail {

static_assert(std::endian::native == std::endian::little);

// These are copied as they are: they have no padding, and all their bit patterns are valid.
template <class T>
concept PlainNumber = (std::is_integral_v<T> && !std::is_same_v<T, bool>) ||
                      std::is_same_v<T, float> || std::is_same_v<T, double>;
template <class T>
concept Text = std::is_same_v<T, std::string> || std::is_same_v<T, Bytes>;
template <class T>
concept TupleLike = requires {
  std::tuple_size<T>::value;
};
template <class T>
concept Collection = std::ranges::sized_range<T> && !Text<T> && requires(T all) {
  all.insert(all.end(), *all.begin());
};

struct IgnoredFields {
  void operator()(const auto&...) const {}
};
template <class T>
concept Described = requires(const T& value, IgnoredFields list) {
  value.list_fields(list);
};

template <class T>
struct ItemOf {
  using type = typename T::value_type;
};
template <class T>
requires requires { typename T::mapped_type; }
struct ItemOf<T> {
  using type = std::pair<typename T::key_type, typename T::mapped_type>;
};

template <class T, class Item = typename ItemOf<T>::type>
struct ItemsCodec {
  static constexpr bool is_plain = PlainNumber<Item> && std::ranges::contiguous_range<T>;

  static void write(ValueWriter& out, const T& all) {
    out.write(static_cast<std::uint64_t>(all.size()));  // Numbers stay aligned behind it.
    if constexpr (is_plain) {
      out.write_raw(all.data(), all.size() * sizeof(Item));
    } else {
      for (const typename T::value_type& item : all) out.write(item);
    }
  }
  static void describe(std::string& shape, int depth) {
    shape += '[' + shape_of<Item>(depth) + ']';
  }
};

}  // namespace cluster_detail

template <class T>
struct Codec<const T> : Codec<T> {};

template <cluster_detail::PlainNumber T>
struct Codec<T> {
  static void write(ValueWriter& out, T value) { out.write_raw(&value, sizeof value); }
  static void read(ValueReader& in, T& value) {
    if (const ByteView raw = in.read_raw(sizeof value); !raw.empty())
      std::memcpy(&value, raw.data(), sizeof value);
  }
  static void describe(std::string& shape, int) {
    const bool is_signed = std::is_signed_v<T> && !std::is_same_v<T, char>;
    shape += std::is_floating_point_v<T> ? 'f' : is_signed ? 'i' : 'u';
    shape += std::to_string(sizeof(T));
  }
};

template <>
struct Codec<bool> {
  static void write(ValueWriter& out, bool value) { out.write(static_cast<std::uint8_t>(value)); }
  static void read(ValueReader& in, bool& value) { value = in.read<std::uint8_t>() != 0; }
  static void describe(std::string& shape, int) { shape += 'b'; }
};

template <class T>
requires std::is_enum_v<T>
struct Codec<T> : Codec<std::underlying_type_t<T>> {
  static void write(ValueWriter& out, T value) { out.write(std::to_underlying(value)); }
  static void read(ValueReader& in, T& value) {
    value = static_cast<T>(in.read<std::underlying_type_t<T>>());
  }
};

template <class Count, class Period>
struct Codec<std::chrono::duration<Count, Period>> {
  using T = std::chrono::duration<Count, Period>;
  static void write(ValueWriter& out, T value) { out.write(value.count()); }
  static void read(ValueReader& in, T& value) { value = T(in.read<Count>()); }
  static void describe(std::string& shape, int) {
    shape +=
        shape_of<Count>() + '*' + std::to_string(Period::num) + '/' + std::to_string(Period::den);
  }
};

// Views are only written. A function's parameter may be one.
template <>
struct Codec<std::string_view> {
  static void write(ValueWriter& out, std::string_view text) {
    out.write_count(text.size());
    out.write_raw(text.data(), text.size());
  }
  static void describe(std::string& shape, int) { shape += 's'; }
};
template <class Item>
struct Codec<std::span<const Item>> : cluster_detail::ItemsCodec<std::span<const Item>> {};

template <>
struct Codec<std::string> : Codec<std::string_view> {
  static void read(ValueReader& in, std::string& text) { text = in.read_raw(in.read_count()); }
};
template <>
struct Codec<Bytes> : Codec<std::string_view> {
  static void write(ValueWriter& out, const Bytes& bytes) { out.write(bytes.view()); }
  static void read(ValueReader& in, Bytes& bytes) { bytes = Bytes(in.read_raw(in.read_count())); }
};

template <class T>
struct Codec<std::optional<T>> {
  static void write(ValueWriter& out, const std::optional<T>& value) {
    out.write(value.has_value());
    if (value) out.write(*value);
  }
  static void read(ValueReader& in, std::optional<T>& value) {
    value.reset();
    if (in.read<bool>()) in.read(value.emplace());
  }
  static void describe(std::string& shape, int depth) { shape += '?' + shape_of<T>(depth); }
};

template <cluster_detail::TupleLike T>
requires(!std::is_const_v<T> && !std::ranges::range<T>) struct Codec<T> {
  static_assert(std::tuple_size_v<T> > 0);
  static void write(ValueWriter& out, const T& all) {
    std::apply([&out](const auto&... item) { (out.write(item), ...); }, all);
  }
  static void read(ValueReader& in, T& all) {
    std::apply([&in](auto&... item) { (in.read(item), ...); }, all);
  }
  static void describe(std::string& shape, int depth) {
    [&]<std::size_t... i>(std::index_sequence<i...>) {
      shape += '(' + ((shape_of<std::tuple_element_t<i, T>>(depth) + ',') + ...) + ')';
    }
    (std::make_index_sequence<std::tuple_size_v<T>>());
  }
};

template <class Item, std::size_t size>
struct Codec<std::array<Item, size>> {
  static_assert(size > 0);
  static void write(ValueWriter& out, const std::array<Item, size>& all) {
    for (const Item& item : all) out.write(item);
  }
  static void read(ValueReader& in, std::array<Item, size>& all) {
    for (Item& item : all) in.read(item);
  }
  static void describe(std::string& shape, int depth) {
    shape += '[' + std::to_string(size) + 'x' + shape_of<Item>(depth) + ']';
  }
};

template <cluster_detail::Collection T>
requires(!std::is_const_v<T> && !cluster_detail::Described<T>) struct Codec<T>
    : cluster_detail::ItemsCodec<T> {
  static void read(ValueReader& in, T& all) {
    using Item = typename cluster_detail::ItemOf<T>::type;
    auto count = in.read<std::uint64_t>();
    all.clear();
    if constexpr (cluster_detail::ItemsCodec<T>::is_plain) {
      const ByteView raw = in.read_raw(count, sizeof(Item));
      all.resize(raw.size() / sizeof(Item));
      if (!raw.empty()) std::memcpy(all.data(), raw.data(), raw.size());
    } else {
      for (; count > 0 && !in.has_failed(); --count) all.insert(all.end(), in.read<Item>());
    }
  }
};

// A reader accepts fewer members than it knows; the others keep their initial values.
template <cluster_detail::Described T>
requires(!std::is_const_v<T>) struct Codec<T> {
  static void write(ValueWriter& out, const T& value) {
    auto list = [&out](const char*, const auto&... member) {
      out.write_count(sizeof...(member));
      (out.write(member), ...);
    };
    value.list_fields(list);
  }
  static void read(ValueReader& in, T& value) {
    auto list = [&in]<class... Member>(const char*, const Member&... member) {
      const std::size_t count = in.read_count();
      if (count > sizeof...(member)) in.fail();
      std::size_t index = 0;
      ((index++ < count ? in.read(const_cast<Member&>(member)) : void()), ...);
    };
    value.list_fields(list);
  }
  static void describe(std::string& shape, int depth) {
    auto list = [&]<class... Member>(std::string_view names, const Member&...) {
      const auto add = [&](const std::string& of_member) {
        const std::string_view name = names.substr(0, names.find(','));
        names.remove_prefix(std::min(names.size(), name.size() + 1));
        for (const char letter : name) shape.append(letter != ' ', letter);
        shape += ':' + of_member + ',';
      };
      (add(shape_of<Member>(depth + 1)), ...);
    };
    shape += '{';
    if (depth < 8) T{}.list_fields(list);  // It may contain itself.
    shape += '}';
  }
};

}  // namespace cluster
