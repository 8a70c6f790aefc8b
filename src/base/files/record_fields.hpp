// The text format of the records in a task's run directory: a sequence of "name NUL value NUL".
//
// The supervisor uses this too, so it depends only on the standard library.
#pragma once

#include <charconv>
#include <string>
#include <string_view>

namespace cluster::agentlib {

inline void put_field(std::string& out, std::string_view name, std::string_view value) {
  out.append(name).push_back('\0');
  out.append(value).push_back('\0');
}

class FieldReader {
 public:
  explicit FieldReader(std::string_view text) : rest_(text) {}

  // Returns false at the end, and if the text is truncated.
  bool next(std::string_view& name, std::string_view& value) {
    if (rest_.empty()) return false;
    is_whole_ = take(name) && take(value);
    return is_whole_;
  }
  bool is_whole() const { return is_whole_; }

 private:
  bool take(std::string_view& field) {
    std::size_t end = rest_.find('\0');
    if (end == std::string_view::npos) return false;
    field = rest_.substr(0, end);
    rest_.remove_prefix(end + 1);
    return true;
  }

  std::string_view rest_;
  bool is_whole_ = true;
};

template <class N>
bool parse_number(std::string_view text, N& number) {
  auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size();
}

// For values that may hold a NUL byte.
inline std::string to_hex(std::string_view bytes) {
  static constexpr char digits[] = "0123456789abcdef";
  std::string text;
  text.reserve(bytes.size() * 2);
  for (const char byte : bytes) {
    text += digits[static_cast<unsigned char>(byte) >> 4];
    text += digits[static_cast<unsigned char>(byte) & 15];
  }
  return text;
}

inline bool from_hex(std::string_view text, std::string& bytes) {
  bytes.clear();
  if (text.size() % 2 != 0) return false;
  bytes.reserve(text.size() / 2);
  for (std::size_t i = 0; i < text.size(); i += 2) {
    unsigned value = 0;
    auto [end, error] = std::from_chars(text.data() + i, text.data() + i + 2, value, 16);
    if (error != std::errc() || end != text.data() + i + 2) return false;
    bytes += static_cast<char>(value);
  }
  return true;
}

}  // namespace cluster::agentlib
