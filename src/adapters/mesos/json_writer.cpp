// Writes any message as JSON. See codec.hpp for the mapping.
#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>

#include <array>
#include <charconv>
#include <cmath>

#include "adapters/mesos/codec.hpp"
#include "base/text/base64.hpp"
#include "base/text/json_writer.hpp"

namespace cluster::mesos {
namespace {

using google::protobuf::FieldDescriptor;

template <class T>
void append_integer(T value, std::string& out) {
  std::array<char, 24> digits{};
  out.append(digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), value).ptr);
}

void append_double(double value, std::string& out) {
  if (std::isnan(value)) return void(out += "\"NaN\"");
  if (std::isinf(value)) return void(out += value > 0 ? "\"Infinity\"" : "\"-Infinity\"");
  std::array<char, 40> digits{};
  const char* end = std::to_chars(digits.data(), digits.data() + digits.size(), value).ptr;
  const std::string_view text(digits.data(), static_cast<std::size_t>(end - digits.data()));
  out += text;
  if (text.find_first_of(".e") == std::string_view::npos) out += ".0";
}

// The names in a schema need no escapes.
void append_name(std::string_view name, std::string& out) {
  out += '"';
  out += name;
  out += '"';
}

// Appends the value of a field, or its element `at` if it is a list.
void append_value(const Message& message, const FieldDescriptor& field, int at, std::string& out) {
  const auto& reflection = *message.GetReflection();
  const bool is_list = field.is_repeated();
#define CLUSTER_GET(Kind)                                      \
  (is_list ? reflection.GetRepeated##Kind(message, &field, at) \
           : reflection.Get##Kind(message, &field))
  switch (field.cpp_type()) {
    case FieldDescriptor::CPPTYPE_MESSAGE: return append_json(CLUSTER_GET(Message), out);
    case FieldDescriptor::CPPTYPE_ENUM: return append_name(CLUSTER_GET(Enum)->name(), out);
    case FieldDescriptor::CPPTYPE_BOOL: return void(out += CLUSTER_GET(Bool) ? "true" : "false");
    case FieldDescriptor::CPPTYPE_DOUBLE: return append_double(CLUSTER_GET(Double), out);
    case FieldDescriptor::CPPTYPE_INT32: return append_integer(CLUSTER_GET(Int32), out);
    case FieldDescriptor::CPPTYPE_UINT32: return append_integer(CLUSTER_GET(UInt32), out);
    case FieldDescriptor::CPPTYPE_INT64: return append_integer(CLUSTER_GET(Int64), out);
    case FieldDescriptor::CPPTYPE_UINT64: return append_integer(CLUSTER_GET(UInt64), out);
    case FieldDescriptor::CPPTYPE_FLOAT: return append_double(CLUSTER_GET(Float), out);
    case FieldDescriptor::CPPTYPE_STRING: break;
  }
#undef CLUSTER_GET
  std::string copy;
  const std::string& text = is_list
                                ? reflection.GetRepeatedStringReference(message, &field, at, &copy)
                                : reflection.GetStringReference(message, &field, &copy);
  if (field.type() != FieldDescriptor::TYPE_BYTES) return append_json_string(text, out);
  out += '"';
  append_base64(text, out);
  out += '"';
}

void append_list(const Message& message, const FieldDescriptor& field, std::string& out) {
  const int size = message.GetReflection()->FieldSize(message, &field);
  out += field.is_map() ? '{' : '[';
  for (int i = 0; i < size; ++i) {
    if (i > 0) out += ',';
    if (!field.is_map()) {
      append_value(message, field, i, out);
      continue;
    }
    const Message& entry = message.GetReflection()->GetRepeatedMessage(message, &field, i);
    append_value(entry, *field.message_type()->map_key(), 0, out);
    out += ':';
    append_value(entry, *field.message_type()->map_value(), 0, out);
  }
  out += field.is_map() ? '}' : ']';
}

}  // namespace

void append_json(const Message& message, std::string& out) {
  const auto& type = *message.GetDescriptor();
  const auto& reflection = *message.GetReflection();
  out += '{';
  bool is_first = true;
  for (int i = 0; i < type.field_count(); ++i) {
    const FieldDescriptor& field = *type.field(i);
    const bool is_shown = field.is_repeated()
                              ? reflection.FieldSize(message, &field) > 0
                              : reflection.HasField(message, &field) || field.has_default_value();
    if (!is_shown) continue;
    if (!is_first) out += ',';
    is_first = false;
    append_name(field.name(), out);
    out += ':';
    if (field.is_repeated()) {
      append_list(message, field, out);
    } else {
      append_value(message, field, 0, out);
    }
  }
  out += '}';
}

}  // namespace cluster::mesos
