#include "cluster/text.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdio>
#include <optional>
#include <utility>

namespace cluster {
namespace {

constexpr std::string_view utf8_mark = "\xef\xbb\xbf";

bool is_high_half(std::uint32_t unit) { return unit >= 0xd800 && unit < 0xdc00; }
bool is_low_half(std::uint32_t unit) { return unit >= 0xdc00 && unit < 0xe000; }

void append_utf8(std::string& text, std::uint32_t character) {
  const auto add = [&text](std::uint32_t byte) { text += static_cast<char>(byte); };
  const auto add_tail = [&](int shift) { add(0x80 | (character >> shift & 0x3f)); };
  if (character < 0x80) return add(character);
  if (character < 0x800) {
    add(0xc0 | character >> 6);
  } else if (character < 0x10000) {
    add(0xe0 | character >> 12);
    add_tail(6);
  } else {
    add(0xf0 | character >> 18);
    add_tail(12);
    add_tail(6);
  }
  add_tail(0);
}

// Returns an error at the place after `before`, as in "3:17: ". Columns count characters.
Error error_after(std::string_view before, const std::string& what) {
  const auto line = 1 + std::count(before.begin(), before.end(), '\n');
  const std::string_view start = before.substr(before.rfind('\n') + 1);
  const auto column = 1 + std::count_if(start.begin(), start.end(), [](char c) {
                        return (static_cast<unsigned char>(c) & 0xc0) != 0x80;
                      });
  return {Errc::invalid_argument,
          std::to_string(line) + ":" + std::to_string(column) + ": " + what};
}

Result<std::string> decode_utf16(std::string_view bytes, bool is_big_endian) {
  const auto unit_at = [&](std::size_t i) {
    const auto first = static_cast<unsigned char>(bytes[i]);
    const auto second = static_cast<unsigned char>(bytes[i + 1]);
    return std::uint32_t{is_big_endian ? first : second} << 8 | (is_big_endian ? second : first);
  };
  std::string text;
  text.reserve(bytes.size() / 2);
  for (std::size_t i = 0; i < bytes.size(); i += 2) {
    if (i + 1 == bytes.size()) {
      return error_after(text, "the UTF-16 file ends within a character; save it again as UTF-8");
    }
    std::uint32_t character = unit_at(i);
    if (is_high_half(character) && i + 3 < bytes.size() && is_low_half(unit_at(i + 2))) {
      character = 0x10000 + ((character & 0x3ff) << 10 | (unit_at(i + 2) & 0x3ff));
      i += 2;
    } else if (is_high_half(character) || is_low_half(character)) {
      return error_after(text, "half a character in a UTF-16 file; save it again as UTF-8");
    }
    append_utf8(text, character);
  }
  return text;
}

// Returns true if `bytes` are UTF-16 with the high byte first, and nothing if they are not UTF-16.
// No text begins with a zero character, so one zero in the first two bytes shows the byte order.
std::optional<bool> utf16_byte_order(std::string_view bytes) {
  if (bytes.size() < 2) return std::nullopt;
  if (bytes.starts_with("\xfe\xff")) return true;
  if (bytes.starts_with("\xff\xfe")) return false;
  if ((bytes[0] == '\0') == (bytes[1] == '\0')) return std::nullopt;
  return bytes[0] == '\0';
}

}  // namespace

std::size_t utf8_character_size(std::string_view text) {
  if (text.empty()) return 0;
  const auto byte = [&](std::size_t i) { return static_cast<unsigned char>(text[i]); };
  const auto follows = [&](std::size_t i) { return i < text.size() && (byte(i) & 0xc0) == 0x80; };
  const unsigned char first = byte(0);
  if (first < 0x80) return 1;
  if (first >= 0xc2 && first < 0xe0) return follows(1) ? 2 : 0;
  if (first >= 0xe0 && first < 0xf0) {
    if (!follows(1) || !follows(2)) return 0;
    const bool is_overlong = first == 0xe0 && byte(1) < 0xa0;
    const bool is_surrogate = first == 0xed && byte(1) >= 0xa0;
    return is_overlong || is_surrogate ? 0 : 3;
  }
  if (first >= 0xf0 && first < 0xf5) {
    if (!follows(1) || !follows(2) || !follows(3)) return 0;
    const bool is_overlong = first == 0xf0 && byte(1) < 0x90;
    const bool is_too_large = first == 0xf4 && byte(1) >= 0x90;
    return is_overlong || is_too_large ? 0 : 4;
  }
  return 0;
}

bool is_utf8(std::string_view text) {
  while (!text.empty()) {
    const std::size_t size = utf8_character_size(text);
    if (size == 0) return false;
    text.remove_prefix(size);
  }
  return true;
}

namespace {

Result<std::string> decode_characters(std::string bytes) {
  if (const auto is_big_endian = utf16_byte_order(bytes)) {
    auto text = decode_utf16(bytes, *is_big_endian);
    if (text && text->starts_with(utf8_mark)) text->erase(0, utf8_mark.size());
    return text;
  }
  if (bytes.starts_with(utf8_mark)) bytes.erase(0, utf8_mark.size());
  for (std::size_t at = 0; at < bytes.size();) {
    const std::string_view rest = std::string_view(bytes).substr(at);
    const std::size_t size = utf8_character_size(rest);
    if (size == 0) {
      std::array<char, 8> byte{};
      std::snprintf(byte.data(), byte.size(), "0x%02x", static_cast<unsigned char>(rest.front()));
      return error_after(std::string_view(bytes).substr(0, at),
                         "the byte " + std::string(byte.data()) +
                             " is not UTF-8, so the file has another encoding; save the file as "
                             "UTF-8");
    }
    at += size;
  }
  return bytes;
}

}  // namespace

Result<std::string> decode_text(std::string bytes) {
  auto text = decode_characters(std::move(bytes));
  // Some old editors end lines with \r alone.
  if (text && text->find('\n') == std::string::npos) {
    std::replace(text->begin(), text->end(), '\r', '\n');
  }
  return text;
}

}  // namespace cluster
