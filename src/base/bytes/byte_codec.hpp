// A compact encoding without tags. Numbers use seven bits per byte, lowest first; texts begin with
// their length. It is for data that is decoded on a critical path, or that is mostly numbers.
#pragma once

#include <array>
#include <cstdint>
#include <string>

#include "cluster/types.hpp"

namespace cluster {

class ByteWriter {
 public:
  void byte(std::uint8_t value) { out_ += static_cast<char>(value); }
  void number(std::uint64_t value) {
    while (value >= 0x80) {
      byte(static_cast<std::uint8_t>(value | 0x80));
      value >>= 7;
    }
    byte(static_cast<std::uint8_t>(value));
  }
  void fixed(std::uint64_t value) {
    std::array<char, 8> bytes{};
#pragma GCC unroll 8
    for (std::size_t i = 0; i < 8; ++i) bytes[i] = static_cast<char>(value >> (8 * i));
    out_.append(bytes.data(), bytes.size());
  }
  void text(ByteView value) {
    number(value.size());
    out_ += value;
  }
  void reserve(std::size_t size) { out_.reserve(size); }

  std::size_t size() const { return out_.size(); }
  ByteView view() const { return out_; }
  std::string take() { return std::move(out_); }
  void clear() { out_.clear(); }
  // Removes everything after the first `size` bytes.
  void cut(std::size_t size) { out_.resize(size); }

 private:
  std::string out_;
};

// Accepts arbitrary bytes: after the first error all reads return 0, and `is_sound` returns false.
class ByteReader {
 public:
  explicit ByteReader(ByteView bytes) : rest_(bytes), size_(bytes.size()) {}

  std::uint8_t byte() {
    if (rest_.empty()) return fail();
    const auto value = static_cast<std::uint8_t>(rest_.front());
    rest_.remove_prefix(1);
    return value;
  }
  std::uint64_t number() {
    std::uint64_t value = 0;
    for (std::size_t i = 0; i < rest_.size(); ++i) {
      const std::uint64_t next = peek(i);
      if (i == 9 && next > 1) break;
      value |= (next & 0x7f) << (7 * i);
      if (next >= 0x80) continue;
      rest_.remove_prefix(i + 1);
      return value;
    }
    return fail();
  }
  std::uint64_t fixed() {
    if (rest_.size() < 8) return fail();
    std::uint64_t value = 0;
#pragma GCC unroll 8
    for (std::size_t i = 0; i < 8; ++i) value |= peek(i) << (8 * i);
    rest_.remove_prefix(8);
    return value;
  }
  ByteView text() {
    const std::uint64_t size = number();
    if (size > rest_.size()) {
      fail();
      return {};
    }
    ByteView value = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return value;
  }
  // Reads the number of elements that take at least one byte each.
  std::size_t count() {
    const std::uint64_t value = number();
    return value > rest_.size() ? fail() : static_cast<std::size_t>(value);
  }
  bool flag() {
    const std::uint8_t value = byte();
    if (value > 1) fail();
    return value == 1;
  }

  std::uint8_t fail() {
    is_sound_ = false;
    rest_ = {};
    return 0;
  }
  bool is_sound() const { return is_sound_; }
  bool at_end() const { return rest_.empty(); }
  std::size_t offset() const { return size_ - rest_.size(); }

 private:
  std::uint64_t peek(std::size_t index) const { return static_cast<std::uint8_t>(rest_[index]); }

  ByteView rest_;
  std::size_t size_;
  bool is_sound_ = true;
};

}  // namespace cluster
