// The methods and records of `Client` as JSON, for bindings, gateways and scripts.
//
//   call_json(client, "scale", R"({"name": "web", "instances": 5, "force": true})").get();
//
// The arguments are one object with the method's required parameters and the fields of its options.
// The overloads of `wait` are named after their parameter: "wait_deployment".
//
//   record      an object with the names of the C++ members; a missing one has its default
//   optional    the value, or null
//   enum, id    a string; numeric ids and positions are numbers
//   Bytes       base64
//   Duration    seconds; readers also accept "1m30s"
//   WallTime    milliseconds since 1970; 0 means never
//   Endpoint    "host:port"
//   Resources   {"cpus": 0.5, "ports": "[80-89]", "racks": "{a,b}"}; readers also accept "cpus:0.5"
//
// Readers accept numbers and booleans in quotes, and reject unknown keys. Later versions add keys
// and values of enums. Threads: as for `Client`.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/client.hpp"

namespace cluster {

// Yields the method's result, or "null" if it has none. An unknown method fails with `unsupported`.
Op<std::string> call_json(const Client&, std::string_view method, std::string_view arguments);
// The same for a method that returns a `Stream`.
Result<Stream<std::string>> stream_json(const Client&, std::string_view method,
                                        std::string_view arguments);

// Returns an error as the HTTP API and `cluster --json` write it, on one line.
std::string error_to_json(const Error&);

// Schemas are texts of JSON Schema 2020-12, as in OpenAPI 3.1. They refer to records and enums as
// "#/components/schemas/NAME".
struct ApiParameter {
  std::string name{};
  std::string description{};
  std::string schema{};
  bool is_required = false;
};

struct ApiMethod {
  std::string name{};
  std::string subject{};  // Its group, such as "service_api".
  std::string description{};
  std::vector<ApiParameter> parameters{};
  std::string result{};  // The schema of the result, or of a stream's values. Empty: none.
  bool is_stream = false;
  bool is_change = false;  // It accepts the fields of `ChangeOptions`.
};

struct ApiDescription {
  std::vector<ApiMethod> methods{};
  std::map<std::string, std::string> schemas{};  // Records and enums by name.

  const ApiMethod* find(std::string_view method) const;  // Null if there is none.
};

const ApiDescription& api_description();

struct Shape;

namespace cluster_detail {

// The library defines this for each record that a method of `Client` takes or yields.
template <class Record>
const Shape& public_shape();

std::string public_json(const Shape&, const void* record, int indent);
std::string public_json(const Shape&, const void* records, std::size_t count, int indent);
Result<void> read_public_json(std::string_view json, const Shape&, void* record);

}  // namespace cluster_detail

// Writes all members. Without an indent, the text has one line.
template <class Record>
std::string record_to_json(const Record& record, int indent = -1) {
  return cluster_detail::public_json(cluster_detail::public_shape<Record>(), &record, indent);
}
template <class Record>
std::string record_to_json(const std::vector<Record>& records, int indent = -1) {
  return cluster_detail::public_json(cluster_detail::public_shape<Record>(), records.data(),
                                     records.size(), indent);
}

template <class Record>
Result<Record> record_from_json(std::string_view json) {
  Record record{};
  auto read =
      cluster_detail::read_public_json(json, cluster_detail::public_shape<Record>(), &record);
  if (!read) return std::move(read).error();
  return record;
}

}  // namespace cluster
