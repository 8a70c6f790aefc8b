// Formats values for terminals; cluster/text.hpp declares the functions.
#include <algorithm>
#include <cmath>
#include <cstdio>
#include <string_view>
#include <utility>

#include "cluster/text.hpp"

namespace cluster {
namespace {

std::string short_number(double value) {
  char text[32];
  std::snprintf(text, sizeof text, value < 10 && value != std::floor(value) ? "%.1f" : "%.0f",
                value);
  return text;
}

// Returns the number of a character of two or three bytes.
unsigned code_of(std::string_view character) {
  const auto bits = [&](std::size_t i) { return static_cast<unsigned char>(character[i]) & 0x3fu; };
  if (character.size() == 2) return (bits(0) & 0x1fu) << 6 | bits(1);
  return (bits(0) & 0x0fu) << 12 | bits(1) << 6 | bits(2);
}

// True if the character is an instruction to the terminal.
bool is_control(std::string_view character) {
  const auto first = static_cast<unsigned char>(character.front());
  if (character.size() == 1) return first < 0x20 || first == 0x7f;
  if (character.size() > 3) return false;
  const unsigned code = code_of(character);
  const auto is_in = [code](unsigned from, unsigned to) { return code >= from && code <= to; };
  return is_in(0x80,
               0x9f) ||  // U+009B stands for ESC [.
                         // These change the direction of the text around them, or begin a new line.
         code == 0x061c ||
         is_in(0x200e, 0x200f) || is_in(0x2028, 0x202e) || is_in(0x2066, 0x2069);
}

std::string escaped(std::string_view character) {
  char text[8];
  std::snprintf(text, sizeof text, "\\u%04x", code_of(character));
  return text;
}

}  // namespace

std::string age_text(Duration age) {
  double seconds = std::max(0.0, static_cast<double>(age.count()) / 1e6);
  if (seconds < 100)
    return short_number(seconds < 10 ? std::floor(seconds * 10) / 10 : seconds) + "s";
  if (seconds < 100 * 60) return short_number(seconds / 60) + "m";
  if (seconds < 48 * 3600) return short_number(seconds / 3600) + "h";
  return short_number(seconds / 86400) + "d";
}

std::string for_terminal(std::string text) {
  std::string shown;
  shown.reserve(text.size());
  for (std::size_t at = 0; at < text.size();) {
    const std::string_view rest = std::string_view(text).substr(at);
    const std::size_t size = std::max<std::size_t>(utf8_character_size(rest), 1);
    const std::string_view character = rest.substr(0, size);
    at += size;
    if (character == "\n" || character == "\t" || !is_control(character)) {
      shown += character;
    } else if (size == 1) {
      shown += ' ';
    } else {
      shown += escaped(character);
    }
  }
  return shown;
}

std::string terminal_line(std::string text) {
  std::ranges::replace_if(
      text, [](char c) { return c == '\n' || c == '\t'; }, ' ');
  return for_terminal(std::move(text));
}

}  // namespace cluster
