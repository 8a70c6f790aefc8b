// The routes that the descriptors of requests declare (api/wire/request_descriptor.hpp).
#include <algorithm>

#include "base/check.hpp"
#include "node/gateway/web/calls/arguments.hpp"
#include "node/gateway/web/routes/route_table.hpp"

namespace cluster::gateway {
namespace {

bool takes_idempotency_key(std::string_view name) {
  const ApiMethod* method = api_description().find(name);
  CLUSTER_CHECK(method != nullptr, "a route names a method of Client", name);
  return std::ranges::count(method->parameters, "idempotency_key", &ApiParameter::name) > 0;
}

void add_method_route(RouteTable& table, const wire::AdminBody& request,
                      const wire::MethodRoute& route) {
  const std::size_t space = route.http.find(' ');
  CLUSTER_CHECK(space != std::string_view::npos, "a route has a method and a path", route.http);
  table.add(route.http.substr(0, space), route.http.substr(space + 1), route.call, route.summary)
      .note(route.note)
      .sends(request)
      .spreads(route.spread, route.required);
  if (!takes_idempotency_key(route.call)) table.guarded({});
  if (!route.needs_leader) table.without_leader();
  if (route.takes_project) table.takes(project_parameter);
  table.calls(route.options);
}

}  // namespace

void add_request_routes(RouteTable& table) {
  for (const wire::AdminBody& request : wire::all_requests()) {
    const wire::RequestRoutes routes = wire::describe_request(request).routes;
    table.subject(routes.subject);
    for (const wire::MethodRoute& route : routes.all) add_method_route(table, request, route);
  }
}

}  // namespace cluster::gateway
