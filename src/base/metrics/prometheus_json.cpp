#include <cmath>

#include "base/field_json.hpp"
#include "base/metrics/prometheus.hpp"
#include "base/text/json_text.hpp"

namespace cluster {
namespace {

using fields::Json;

constexpr std::size_t shown_text_max = 200;

// Returns null if this is no object, or has no such key.
const Json* find_key(const Json* object, const char* key) {
  if (object == nullptr || !object->is_object()) return nullptr;
  const auto found = object->find(key);
  return found == object->end() ? nullptr : &*found;
}

std::string text_at(const Json* object, const char* key) {
  const Json* found = find_key(object, key);
  const bool is_text = found != nullptr && found->is_string();
  return is_text ? found->get<std::string>().substr(0, shown_text_max) : "";
}

// A value of Prometheus is [time, "text"].
Result<double> value_of_sample(const Json* sample) {
  double value = 0;
  const bool has_text =
      sample != nullptr && sample->is_array() && sample->size() == 2 && (*sample)[1].is_string();
  std::string text = has_text ? (*sample)[1].get<std::string>() : "";
  if (text.starts_with('+')) text.erase(0, 1);
  if (!fields::read_number(text, value)) {
    return Error{Errc::protocol, "Prometheus sent a value that is not a number"};
  }
  if (std::isnan(value)) return Error{Errc::not_found, "the query's result is not a number"};
  return value;
}

}  // namespace

Result<double> read_query_response(std::string_view json) {
  const Json answer = json_from<Json>(json);
  const std::string status = text_at(&answer, "status");
  if (status == "error") {
    return Error{Errc::invalid_argument,
                 "Prometheus refuses the query: " + text_at(&answer, "error")};
  }
  const Json* data = find_key(&answer, "data");
  const Json* result = find_key(data, "result");
  if (status != "success" || result == nullptr || !result->is_array()) {
    return Error{Errc::protocol, "the response is not that of a Prometheus server"};
  }
  const std::string kind = text_at(data, "resultType");
  if (kind == "scalar") return value_of_sample(result);
  if (kind != "vector") {
    return Error{Errc::invalid_argument,
                 "the query's result is a " + kind + "; write one that gives a single value"};
  }
  if (result->empty()) return Error{Errc::not_found, "the query has no result"};
  if (result->size() > 1) {
    return Error{Errc::invalid_argument, "the query has " + std::to_string(result->size()) +
                                             " results; combine them, for example with sum(...)"};
  }
  return value_of_sample(find_key(&result->front(), "value"));
}

}  // namespace cluster
