// Writes JSON text piece by piece. The lists of a large cluster can have tens of megabytes, so they
// are never built as objects first.
#pragma once

#include <array>
#include <charconv>
#include <cmath>
#include <concepts>
#include <string>
#include <string_view>

namespace cluster {

// Appends the text with its quotes. Bytes that are not UTF-8 are replaced.
void append_json_string(std::string_view text, std::string& out);

// The caller opens and closes in the right order, and writes a key before each value of an object.
class JsonWriter {
 public:
  // Appends to `out`.
  explicit JsonWriter(std::string& out) : out_(out) {}

  void open_object() { open('{'); }
  void close_object() { close('}'); }
  void open_array() { open('['); }
  void close_array() { close(']'); }

  // The name must need no escaping.
  void key(std::string_view name) {
    comma();
    out_ += '"';
    out_ += name;
    out_ += '"';
    out_ += ':';
    needs_comma_ = false;
  }

  void value(std::string_view text) {
    comma();
    append_json_string(text, out_);
  }
  void value(const char* text) { value(std::string_view(text)); }
  void value(const std::string& text) { value(std::string_view(text)); }
  void value(std::same_as<bool> auto truth) { raw(truth ? "true" : "false"); }
  template <class Number>
  requires(std::integral<Number> || std::floating_point<Number>) &&
      (!std::same_as<Number, bool>)void value(Number number) {
    if constexpr (std::floating_point<Number>) {
      if (!std::isfinite(number)) return raw("null");
    }
    std::array<char, 40> text{};
    const char* end = std::to_chars(text.data(), text.data() + text.size(), number).ptr;
    raw({text.data(), static_cast<std::size_t>(end - text.data())});
  }
  // `json` is one complete value.
  void raw(std::string_view json) {
    comma();
    out_ += json;
  }

  template <class Value>
  void field(std::string_view name, const Value& content) {
    key(name);
    value(content);
  }

 private:
  void comma() {
    if (needs_comma_) out_ += ',';
    needs_comma_ = true;
  }
  void open(char bracket) {
    comma();
    out_ += bracket;
    needs_comma_ = false;
  }
  void close(char bracket) {
    out_ += bracket;
    needs_comma_ = true;
  }

  std::string& out_;
  bool needs_comma_ = false;
};

}  // namespace cluster
