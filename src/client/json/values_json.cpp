// Reads records and arguments in the forms of cluster/client/json.hpp, and indents records.
#include <algorithm>
#include <array>
#include <cmath>
#include <utility>

#include "base/field_json.hpp"
#include "base/text/base64.hpp"
#include "client/json/table.hpp"
#include "cluster/client/json.hpp"
#include "cluster/text.hpp"

namespace cluster::client_json {
namespace {

using fields::Json;

// Returns a string without its quotes, and any other value as JSON.
std::string unquoted(const Json& in) {
  return in.is_string() ? in.get<std::string>() : printed(in);
}

template <class Number>
bool read_signed(const Json& in, void* out) {
  return fields::read_number(unquoted(in), shapes::as<Number>(out));
}

bool read_duration(const Json& in, void* out) {
  // The limit keeps deadlines from overflowing.
  constexpr double seconds_max = 100 * 365.25 * 24 * 3600;
  const std::string text = unquoted(in);
  double seconds = 0;
  if (!fields::read_number(text, seconds)) {
    const auto duration = parse_duration(text);
    if (!duration) return false;
    seconds = std::chrono::duration<double>(*duration).count();
  }
  if (!(seconds >= 0 && seconds <= seconds_max)) return false;
  shapes::as<Duration>(out) = Duration(std::llround(seconds * 1e6));
  return true;
}

bool read_time(const Json& in, void* out) {
  constexpr std::int64_t year_10000 = 253'402'300'800'000;
  const std::string text = unquoted(in);
  std::int64_t milliseconds = 0;
  if (!fields::read_number(text, milliseconds)) {
    const auto time = parse_utc_time(text);
    if (!time) return false;
    milliseconds = time->time_since_epoch().count();
  }
  shapes::as<WallTime>(out) = WallTime(WallTime::duration(milliseconds));
  return milliseconds >= 0 && milliseconds < year_10000;
}

bool read_amount(const Json& in, void* out) {
  double amount = 0;
  if (!fields::read_number(unquoted(in), amount)) return false;
  shapes::as<Scalar>(out) = Scalar::from_double(amount);
  return std::abs(amount) <= Scalar::max().to_double();
}

bool read_bytes(const Json& in, void* out) {
  if (!in.is_string()) return false;
  auto bytes = from_base64(in.get_ref<const std::string&>());
  if (!bytes) return false;
  shapes::as<Bytes>(out) = Bytes(*std::move(bytes));
  return true;
}

bool read_endpoint(const Json& in, void* out) {
  if (!in.is_string()) return false;
  const auto& text = in.get_ref<const std::string&>();
  const Result<Endpoint> endpoint = text.empty() ? Endpoint() : parse_endpoint(text);
  if (endpoint) shapes::as<Endpoint>(out) = *endpoint;
  return endpoint.has_value();
}

bool read_resources(const Json& in, void* out) {
  std::string text;
  if (in.is_string()) {
    text = unquoted(in);
  } else if (in.is_object()) {
    for (const auto& [name, value] : in.items()) {
      Scalar amount;
      if (!value.is_string() && !read_amount(value, &amount)) return false;
      const std::string one =
          name + ":" + (value.is_string() ? unquoted(value) : amount.to_string());
      if (one.find(';') != std::string::npos) return false;
      text += (text.empty() ? "" : ";") + one;
    }
  } else {
    return false;
  }
  const auto resources = Resources::parse(text);
  if (resources) shapes::as<Resources>(out) = *resources;
  return resources.has_value();
}

Result<void> read_members(const Json& object, const Shape& record, void* out) {
  static const std::array<fields::ShortForm, 8> forms{{
      {&type_of<std::int32_t>(), "a whole number of 32 bits", nullptr, read_signed<std::int32_t>},
      {&type_of<std::int64_t>(), "a whole number", nullptr, read_signed<std::int64_t>},
      {&type_of<Duration>(), "seconds or a duration such as \"1m30s\", from 0 to 100 years",
       nullptr, read_duration},
      {&type_of<WallTime>(), "milliseconds since 1970 or a time such as \"2026-03-02T08:00:00Z\"",
       nullptr, read_time},
      {&type_of<Scalar>(), "an amount such as 0.5", nullptr, read_amount},
      {&type_of<Bytes>(), "bytes in base64", nullptr, read_bytes},
      {&type_of<Endpoint>(), "an address such as \"10.0.0.1:5050\"", nullptr, read_endpoint},
      {&type_of<Resources>(), R"(resources such as {"cpus": 0.5, "mem": 64, "ports": "[80-89]"})",
       nullptr, read_resources},
  }};
  fields::Reader reader("field", fields::Unknown::refuse, forms);
  reader.read(object, record, out);
  if (reader.problem.empty()) return {};
  return Error{Errc::invalid_argument, reader.place + ": " + reader.problem};
}

Result<Json> parse_members(std::string_view text, const std::string& what) {
  const std::size_t first = text.find_first_not_of(" \t\r\n");
  if (first != std::string_view::npos && text[first] == '{')
    return fields::parse_object(text, what);
  return Error{Errc::invalid_argument, "write " + what + " as a JSON object"};
}

// Returns a record with the keys of this parameter: itself, or the members of options.
Shape keys_of(const Parameter& parameter) {
  Shape record{.kind = Shape::Kind::record};
  if (parameter.name.empty()) {
    record.members = parameter.type->members;
  } else {
    record.members.push_back({.name = parameter.name, .shape = parameter.type});
  }
  return record;
}

Error unknown_argument(const Method& method, const std::string& name) {
  std::string known;
  for (const Parameter& parameter : method.parameters) {
    for (const std::string& key : fields::names_of(keys_of(parameter))) {
      known += (known.empty() ? "" : ", ") + key;
    }
  }
  return {Errc::invalid_argument, std::string(method.name) + " has no argument \"" + name +
                                      "\"; it takes " + (known.empty() ? "none" : known)};
}

std::string indented(std::string json, int indent) {
  if (indent < 0) return json;
  return printed(json_from<nlohmann::ordered_json>(json), indent);
}

}  // namespace

Result<Arguments> read_arguments(const Method& method, std::string_view json) {
  auto given = parse_members(json.empty() ? "{}" : json, "the arguments");
  if (!given) return std::move(given).error();
  Arguments arguments;
  for (const Parameter& parameter : method.parameters) {
    const Shape record = keys_of(parameter);
    Json own = Json::object();
    for (const ShapeMember& member : record.members) {
      const auto found = given->find(member.name);
      if (found == given->end()) continue;
      own[found.key()] = std::move(*found);
      given->erase(found);
    }
    if (own.empty() && !parameter.name.empty()) {
      return Error{Errc::invalid_argument, std::string(method.name) + " needs the argument \"" +
                                               std::string(parameter.name) + "\""};
    }
    arguments.push_back(parameter.make());
    auto read = read_members(own, record, arguments.back().get());
    if (!read) return std::move(read).error();
  }
  if (!given->empty()) return unknown_argument(method, given->begin().key());
  return arguments;
}

}  // namespace cluster::client_json

namespace cluster::cluster_detail {

std::string public_json(const Shape& shape, const void* record, int indent) {
  return client_json::indented(client_json::encode(shape, record), indent);
}

std::string public_json(const Shape& shape, const void* records, std::size_t count, int indent) {
  std::string list = "[";
  for (std::size_t i = 0; i < count; ++i) {
    if (i > 0) list += ',';
    list += client_json::encode(shape, static_cast<const char*>(records) + i * shape.size);
  }
  return client_json::indented(std::move(list) + "]", indent);
}

Result<void> read_public_json(std::string_view json, const Shape& shape, void* record) {
  const std::string name(client_json::as_type(shape).name);
  auto object = client_json::parse_members(json, "the fields of " + name);
  if (!object) return std::move(object).error();
  return client_json::read_members(*object, shape, record);
}

}  // namespace cluster::cluster_detail
