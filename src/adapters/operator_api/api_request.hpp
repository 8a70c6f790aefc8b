// The rules for requests that all v1 APIs share: method, media types, and the parts of a call.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "adapters/mesos/codec.hpp"
#include "node/gateway/http.hpp"

namespace cluster::gateway {

// Reads the body of a POST request. Returns the response to a request that is not valid.
std::optional<HttpResponse> read_call(const HttpRequest&, mesos::Message& call);

// Reads the format of a body that is a series of records ("application/recordio"). Returns the
// response to a request that is not valid.
std::optional<HttpResponse> read_record_format(const HttpRequest&, mesos::Format& format);

// Returns what is wrong with a call's `type` and the part that it names: a call of the type KILL
// needs `kill`. Those of the types in `optional` may be missing. Empty: it is valid.
std::string problem_of_parts(const mesos::Message& call,
                             const std::vector<std::string_view>& optional = {});

// How to answer. JSON is preferred.
struct AnswerFormat {
  mesos::Format format = mesos::Format::json;
  // The client asked for "application/recordio", and names the messages' type in other headers.
  bool is_recordio = false;

  HttpResponse head() const;  // Begins a stream.
};
// Returns nothing if the client accepts neither JSON nor protobuf: 406.
std::optional<AnswerFormat> answer_format(const HttpRequest&, bool is_stream);
HttpResponse not_acceptable();

}  // namespace cluster::gateway
