// Numbers and bytes as hexadecimal digits in lower case. Names of files and keys have them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace cluster {

inline constexpr std::string_view hex_digits = "0123456789abcdef";

// Always 16 digits, so that texts sort like their numbers.
inline std::string hex_of(std::uint64_t number) {
  std::string text;
  for (int shift = 60; shift >= 0; shift -= 4) text += hex_digits[(number >> shift) & 15];
  return text;
}

// Two digits for each byte.
inline std::string hex_of(std::string_view bytes) {
  std::string text;
  text.reserve(bytes.size() * 2);
  for (const char byte : bytes) {
    text += hex_digits[static_cast<unsigned char>(byte) >> 4];
    text += hex_digits[static_cast<unsigned char>(byte) & 15];
  }
  return text;
}

}  // namespace cluster
