// The methods and parameters with which each path of Marathon's API can be changed. Pure.
#pragma once

#include <optional>

#include "adapters/marathon/request_path.hpp"
#include "runtime/http/parameters.hpp"

namespace cluster::marathon {

http::KnownParameters parameters_of_changes();

// For other methods than GET and HEAD. Returns a response with status 400, 404 or 405 unless the
// request has a route, and that route obeys all its parameters.
std::optional<gateway::HttpResponse> refusal_of_route(const HttpRequest&, const RequestPath&);

// Returns status 405. `allowed` is the value of the header Allow.
gateway::HttpResponse method_refusal(const HttpRequest&, const std::string& allowed);

}  // namespace cluster::marathon
