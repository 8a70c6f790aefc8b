// The names of HTTP in the gateway. src/runtime/http/http.hpp describes them.
#pragma once

#include <string>
#include <utility>

#include "runtime/http/http.hpp"

namespace cluster::gateway {

using http::HttpBody;
using http::HttpBodyState;
using http::HttpHandler;
using http::HttpHeaders;
using http::HttpPart;
using http::HttpReply;
using http::HttpRequest;
using http::HttpResponse;
using http::HttpStream;

// Returns a response that says in plain text why the request is refused.
inline HttpResponse refusal(int status, std::string why) {
  return {.status = status, .content_type = "text/plain; charset=utf-8", .body = std::move(why)};
}

}  // namespace cluster::gateway
