// Converts structs that have a description (shape.hpp) to and from JSON. Members with their default
// values are omitted, and keys are sorted, so equal structs give equal texts.
//
// Only files named `*_json.cpp` include this header, because it includes the JSON parser.
#pragma once

#include <charconv>
#include <map>
#include <nlohmann/json.hpp>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "base/shape.hpp"
#include "base/text/json_text.hpp"
#include "cluster/result.hpp"

namespace cluster::fields {

using Json = nlohmann::json;

// A struct that can also be written as one text, or any type with a reader of its own.
struct ShortForm {
  const Shape* shape = nullptr;
  std::string_view form;                                     // "\"SOURCE:TARGET\" or a table"
  bool (*read)(std::string_view text, void* out) = nullptr;  // False: `text` is no such text.
  bool (*read_any)(const Json&, void* out) = nullptr;        // Replaces all other ways to read it.
  std::string_view path{};  // It applies only to this field. Empty: to all of its type.
};
using ShortForms = std::span<const ShortForm>;

Json json_of(const Shape&, const void* value);
template <class T>
Json json_of(const T& value) {
  return json_of(shape_of<T>(), &value);
}

// Parses text that anybody may have written. `what` names it in errors: "the settings".
Result<Json> parse_object(std::string_view text, std::string_view what);

// Returns the keys of a struct, sorted.
std::vector<std::string> names_of(const Shape&);

template <class Number>
bool read_number(std::string_view text, Number& out) {
  const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), out);
  return failure == std::errc{} && end == text.data() + text.size() && !text.empty();
}
// Reads a number, or a size that may have a unit.
bool read_size(std::string_view text, std::uint64_t& out);

enum class Unknown { refuse, ignore };  // Says how to treat keys that a struct lacks.

// Reads values and keeps the first problem.
class Reader {
 public:
  // `what` names a field in errors: "setting".
  explicit Reader(std::string what = "setting", Unknown unknown = Unknown::refuse,
                  ShortForms forms = {})
      : what_(std::move(what)), unknown_(unknown), forms_(forms) {}

  template <class T>
  void read(const Json& in, T& out) {
    read(in, shape_of<T>(), &out);
  }
  void read(const Json&, const Shape&, void* out);

  std::string place, problem;

 private:
  void fail(std::string what);
  void read_at(const std::string& step, const Json&, const Shape&, void* out);
  void read_fields(const Json&, const Shape&, void* out);
  // These return false if the value has another type.
  bool read_value(const Json&, const Shape&, void* out);
  bool read_record(const Json&, const Shape&, void* out);
  const ShortForm* short_form_of(const Shape&) const;
  std::string form_of(const Shape&) const;  // Says how a value of this type is written.

  const std::string what_;
  const Unknown unknown_;
  const ShortForms forms_;
  std::string path_;
};

// The following functions are for structs with a member `newer`, which has the fields that only
// newer versions know, by name, with their values as JSON.

std::string text_with_newer(Json, const std::map<std::string, std::string>& newer);
template <class T>
std::string text_with_newer(const T& value) {
  return text_with_newer(json_of(value), value.newer);
}

// Reads what another version may have written. What this version does not understand is kept in
// `newer`, so that `text_with_newer` returns the same text again.
template <class T>
Result<T> read_with_newer(std::string_view json, std::string_view what, ShortForms forms = {}) {
  auto object = parse_object(json, what);
  if (!object) return std::move(object).error();
  T value{};
  Reader whole;
  whole.read(*object, value);
  if (whole.problem.empty() && printed(json_of(value)) == json) return value;
  value = T{};
  for (const auto& [name, content] : object->items()) {
    Json one = Json::object();
    one[name] = content;
    T alone{};
    Reader reader("setting", Unknown::refuse, forms);
    reader.read(one, alone);
    // A version that writes the value in another way may mean something else by it.
    if (reader.problem.empty() && printed(json_of(alone)) == printed(one)) {
      reader.read(one, value);
    } else {
      value.newer[name] = printed(content);
    }
  }
  return value;
}

}  // namespace cluster::fields
