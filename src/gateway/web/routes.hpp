// The route table of the web API: every method and path, with its handler, its parameters and the
// operator's request whose permissions it needs. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "gateway/web/change_json.hpp"
#include "http/parameters.hpp"

namespace cluster::gateway {

// Names the code of `WebApi` that responds.
enum class WebHandler : std::uint8_t {
  session,
  login,
  history,
  changes,
  events,
  output,
  usage,
  files,
  download,
  forward,
  access,
  traffic,
  services,
  list,
  agent,
  framework,
  instances,
  demand,
  overview,
  change,
};

struct WebRoute {
  std::string_view method{};  // "GET" includes HEAD.
  std::string_view path{};    // Below `web_api_path`. "*" matches one segment.
  WebHandler handler = WebHandler::change;
  // For a GET, returns the equivalent query. Null: the handler checks the permissions.
  wire::AdminBody (*query)(const WebCall&) = nullptr;
  // A change has one of these three, depending on its body: none, JSON fields, or a job file.
  wire::AdminBody (*action)(const WebCall&) = nullptr;
  Result<WebChange> (*read_fields)(const WebCall&) = nullptr;
  Result<WebChange> (*read_file)(const WebCall&, const ReadJobFile&) = nullptr;
  http::KnownParameters parameters{};  // Other methods than GET accept only these.
};

std::span<const WebRoute> web_routes();

// Fails with `not_found` if no route has this method and path, and with `invalid_argument` if the
// route does not accept the parameters.
Result<const WebRoute*> find_route(const WebCall&);
// Returns the response for an error of `find_route`: 400, 404, or 405 with the header Allow.
HttpResponse route_refusal(const WebCall&, const Error&);

// Fails with `not_found` if the call is no change. Without `read_job`, job files are rejected.
Result<WebChange> read_change(const WebCall&, const ReadJobFile& read_job);

}  // namespace cluster::gateway
