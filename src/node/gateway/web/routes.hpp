// The route table of the web API: every method and path, with its handler, parameters,
// permission and schemas. Routing and the OpenAPI document are derived from it. The rows are in
// routes/, and in the descriptors of requests. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/op.hpp"
#include "node/gateway/web/change_json.hpp"
#include "runtime/http/parameters.hpp"

namespace cluster {
struct Shape;
}
namespace cluster::calls {
class Call;
}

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
  openapi,
  // `ClientCalls` serves these.
  method,     // The method of `Client` that has the route's id.
  by_name,    // The method that the path names (calls/by_name.hpp).
  coroutine,  // `WebRoute::serve`.
  backup,
};

// A `method` does this with the session of an interactive command (calls/exec_sessions.hpp).
enum class ExecStep : std::uint8_t { none, start, read, control };

// Types are written in the notation of openapi/schemas.hpp.
struct RouteParameter {
  std::string_view name{};  // One that ends in a dot is a prefix.
  std::string_view type{};
  std::string_view description{};
  bool is_required = false;
};

// Says which of the headers Idempotency-Key and If-Match a route honours. It rejects the others.
struct RouteGuards {
  bool key = false;
  bool revision = false;
};

// Lists of names are separated by spaces.
struct WebRoute {
  std::string_view method{};  // "GET" includes HEAD.
  std::string_view path{};    // Below `web_api_path`. "{name}" matches one segment.
  std::string_view id{};      // The operation's id. Generated clients depend on it.
  std::string_view subject{};
  std::string_view summary{};
  std::string_view description{};

  // The caller needs at least this. The operator's request checks it for its role and job.
  std::optional<Right> right{};
  bool is_cluster_wide = false;        // A grant for a role or job is not enough.
  std::optional<Right> other_right{};  // A cluster-wide grant of this one replaces `right`.
  std::string_view request{};          // The `wire::message_name` of the request that it sends.
  bool is_audited = false;

  bool needs_leader = true;  // Other masters redirect.
  WebHandler handler = WebHandler::change;
  wire::AdminBody (*query)(const WebCall&) = nullptr;  // For `forward`.
  // A `change` with a body has one of these. Any other calls the method that has the route's id.
  Result<WebChange> (*read_fields)(const WebCall&) = nullptr;
  Result<WebChange> (*read_file)(const WebCall&, const ReadJobFile&) = nullptr;
  Op<std::string> (*serve)(calls::Call, WebCall) = nullptr;  // Yields the response.

  // For a `method`. Options are opt-in, because some name files or addresses.
  std::string_view options{};
  std::string_view spread{};      // The members of this record argument take its place.
  std::string_view fixed = "{}";  // Arguments that the caller cannot choose, as JSON.
  ExecStep exec_step = ExecStep::none;

  std::vector<RouteParameter> parameters{};  // In the query, besides those of a method or list.
  RouteGuards guards{};
  const Shape* body = nullptr;          // `read_fields` reads this type.
  std::string_view required{};          // Members of `body` or `spread`.
  std::string_view body_type{};         // For a body without a shape.
  std::string_view response = "Empty";  // A type. A `method` has that of its result.
  bool is_list = false;                 // The response is a page of rows of this type.

  bool uses_client() const { return handler >= WebHandler::method; }
};

// Returns the parts of a route's path or list that are not empty.
std::vector<std::string> route_words(std::string_view text, char separator = ' ');

std::span<const WebRoute> web_routes();

// Fails with `not_found` if no route has this method and path, and with `invalid_argument` if the
// route does not accept the parameters or headers. Sets `warning` if it ignores parameters.
Result<const WebRoute*> find_route(const WebCall&, std::string* warning = nullptr);
// Returns the response for an error of `find_route`: 400, 404, or 405 with the header Allow.
HttpResponse route_refusal(const WebCall&, const Error&);

// Fails with `not_found` if the call is no change. Without `read_job`, job files are rejected.
Result<WebChange> read_change(const WebCall&, const ReadJobFile& read_job);

}  // namespace cluster::gateway
