#include "cluster/text.hpp"

#include <iconv.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdio>
#include <optional>
#include <utility>

namespace cluster {
namespace {

constexpr std::string_view utf8_mark = "\xef\xbb\xbf";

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

Result<std::string> decode_utf16(std::string bytes, bool is_big_endian) {
  const iconv_t converter = ::iconv_open("UTF-8", is_big_endian ? "UTF-16BE" : "UTF-16LE");
  if (reinterpret_cast<std::intptr_t>(converter) == -1) {
    return error_after("", "iconv cannot read UTF-16 on this machine; save the file as UTF-8");
  }
  std::string text(bytes.size() / 2 * 3, '\0');  // Two bytes become at most three.
  char* from = bytes.data();
  char* to = text.data();
  std::size_t unread = bytes.size();
  std::size_t room = text.size();
  ::iconv(converter, &from, &unread, &to, &room);  // It stops before the first damaged character.
  ::iconv_close(converter);
  text.resize(text.size() - room);
  if (unread == 0) return text;
  return error_after(text, unread == 1
                               ? "the UTF-16 file ends within a character; save it again as UTF-8"
                               : "half a character in a UTF-16 file; save it again as UTF-8");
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
    auto text = decode_utf16(std::move(bytes), *is_big_endian);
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
