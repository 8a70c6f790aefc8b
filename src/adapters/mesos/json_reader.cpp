#include "adapters/mesos/json_reader.hpp"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>

#include <cmath>
#include <cstdint>
#include <limits>
#include <nlohmann/json.hpp>
#include <optional>

#include "base/text/base64.hpp"
#include "base/text/json_text.hpp"
#include "base/text/parse.hpp"

namespace cluster::mesos {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using Json = nlohmann::json;

// Nested ids of containers are the only messages that contain themselves.
constexpr int message_depth_max = 64;

std::string expected(std::string_view what, const Json& value) {
  std::string shown = value.dump(-1, ' ', true, Json::error_handler_t::replace);
  if (shown.size() > 60) shown = shown.substr(0, 60) + "...";
  return ": write " + std::string(what) + ", not " + shown;
}

std::optional<double> double_of(const Json& json) {
  if (json.is_number()) return json.get<double>();
  if (!json.is_string()) return {};
  const auto& text = json.get_ref<const std::string&>();
  if (text == "Infinity") return std::numeric_limits<double>::infinity();
  if (text == "-Infinity") return -std::numeric_limits<double>::infinity();
  const auto value = to_number<double>(text);
  return value && std::isfinite(*value) ? value : std::nullopt;
}

// Cuts off decimals, as Mesos does.
template <class T>
std::optional<T> integer_of(const Json& json) {
  if (json.is_number_unsigned()) {
    const auto value = json.get<std::uint64_t>();
    return std::in_range<T>(value) ? std::optional(static_cast<T>(value)) : std::nullopt;
  }
  if (json.is_number_integer()) {
    const auto value = json.get<std::int64_t>();
    return std::in_range<T>(value) ? std::optional(static_cast<T>(value)) : std::nullopt;
  }
  if (json.is_string()) {
    if (auto value = to_number<T>(json.get_ref<const std::string&>())) return value;
  }
  const auto value = double_of(json);
  // Both limits are powers of two, so they are exact.
  const double end = std::ldexp(1.0, std::numeric_limits<T>::digits);
  const double before = std::is_signed_v<T> ? -end : 0.0;
  if (!value || !(std::trunc(*value) >= before && *value < end)) return {};
  return static_cast<T>(*value);
}

std::optional<bool> bool_of(const Json& json) {
  if (json.is_boolean()) return json.get<bool>();
  if (json == "true") return true;
  if (json == "false") return false;
  return {};
}

std::string read_object(const Json& json, Message& message, int depth);

// Sets the field, or adds to it if it is a list. Returns what is wrong, beginning with ": " or, in
// a message within, ".name".
std::string read_one(const Json& json, const FieldDescriptor& field, Message& message, int depth) {
  const auto& reflection = *message.GetReflection();
  const bool is_list = field.is_repeated();
#define CLUSTER_SET(Kind, value)                          \
  is_list ? reflection.Add##Kind(&message, &field, value) \
          : reflection.Set##Kind(&message, &field, value)
  switch (field.cpp_type()) {
    case FieldDescriptor::CPPTYPE_MESSAGE:
      return read_object(json,
                         *(is_list ? reflection.AddMessage(&message, &field)
                                   : reflection.MutableMessage(&message, &field)),
                         depth + 1);
    case FieldDescriptor::CPPTYPE_STRING: {
      if (!json.is_string()) return expected("a string", json);
      const auto& text = json.get_ref<const std::string&>();
      if (field.type() != FieldDescriptor::TYPE_BYTES) {
        CLUSTER_SET(String, text);
        return {};
      }
      auto bytes = from_base64(text);
      if (!bytes) return expected("bytes as Base64", json);
      CLUSTER_SET(String, *std::move(bytes));
      return {};
    }
    case FieldDescriptor::CPPTYPE_ENUM: {
      const auto* value =
          json.is_string() ? field.enum_type()->FindValueByName(json.get_ref<const std::string&>())
                           : nullptr;
      // A newer client may know more values. Without a required one, the message has no meaning.
      if (value == nullptr) {
        return json.is_string() && !field.is_required()
                   ? std::string()
                   : expected("a value of " + std::string(field.enum_type()->name()), json);
      }
      CLUSTER_SET(Enum, value);
      return {};
    }
    case FieldDescriptor::CPPTYPE_BOOL: {
      const auto value = bool_of(json);
      if (!value) return expected("true or false", json);
      CLUSTER_SET(Bool, *value);
      return {};
    }
    case FieldDescriptor::CPPTYPE_DOUBLE: {
      const auto value = double_of(json);
      if (!value) return expected("a number", json);
      CLUSTER_SET(Double, *value);
      return {};
    }
    case FieldDescriptor::CPPTYPE_INT32: {
      const auto value = integer_of<std::int32_t>(json);
      if (!value) return expected("an integer of 32 bits", json);
      CLUSTER_SET(Int32, *value);
      return {};
    }
    case FieldDescriptor::CPPTYPE_UINT32: {
      const auto value = integer_of<std::uint32_t>(json);
      if (!value) return expected("a non-negative integer of 32 bits", json);
      CLUSTER_SET(UInt32, *value);
      return {};
    }
    case FieldDescriptor::CPPTYPE_INT64: {
      const auto value = integer_of<std::int64_t>(json);
      if (!value) return expected("an integer of 64 bits", json);
      CLUSTER_SET(Int64, *value);
      return {};
    }
    case FieldDescriptor::CPPTYPE_UINT64: {
      const auto value = integer_of<std::uint64_t>(json);
      if (!value) return expected("a non-negative integer of 64 bits", json);
      CLUSTER_SET(UInt64, *value);
      return {};
    }
    case FieldDescriptor::CPPTYPE_FLOAT: break;  // No message has one.
  }
#undef CLUSTER_SET
  return ": this type is not supported";
}

// An entry of a map is a message with the fields `key` and `value`.
std::string read_map(const Json& json, const FieldDescriptor& field, Message& message, int depth) {
  const auto& entry_type = *field.message_type();
  for (const auto& [key, value] : json.items()) {
    Message& entry = *message.GetReflection()->AddMessage(&message, &field);
    std::string problem = read_one(key, *entry_type.map_key(), entry, depth);
    if (problem.empty()) problem = read_one(value, *entry_type.map_value(), entry, depth);
    if (!problem.empty()) return "." + key + problem;
  }
  return {};
}

std::string read_field(const Json& json, const FieldDescriptor& field, Message& message,
                       int depth) {
  if (json.is_null()) return {};
  if (field.is_map() && json.is_object()) return read_map(json, field, message, depth);
  if (!field.is_repeated() || !json.is_array()) return read_one(json, field, message, depth);
  for (std::size_t i = 0; i < json.size(); ++i) {
    std::string problem = read_one(json[i], field, message, depth);
    if (!problem.empty()) return "[" + std::to_string(i) + "]" + problem;
  }
  return {};
}

std::string read_object(const Json& json, Message& message, int depth) {
  if (!json.is_object()) return expected("an object", json);
  if (depth > message_depth_max) return ": the objects are nested too deeply";
  for (const auto& [name, value] : json.items()) {
    const FieldDescriptor* field = message.GetDescriptor()->FindFieldByName(name);
    if (field == nullptr) continue;
    std::string problem = read_field(value, *field, message, depth);
    if (!problem.empty()) return (depth > 0 ? "." : "") + name + problem;
  }
  return {};
}

}  // namespace

std::string read_json(std::string_view json, Message& message) {
  const Result<Json> parsed = checked_json_from<Json>(json);
  if (!parsed && parsed.error().code == Errc::too_large) return parsed.error().context;
  if (!parsed) return "the text is not valid JSON";
  std::string problem = read_object(*parsed, message, 0);
  return problem.starts_with(": ") ? problem.substr(2) : problem;
}

}  // namespace cluster::mesos
