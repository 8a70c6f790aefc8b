// Lists ingress routes, and warns about those that a deployment removes.
#pragma once

#include <string>
#include <vector>

#include "api/model/service.hpp"
#include "api/wire/service_messages.hpp"
#include "client/call.hpp"
#include "cluster/client/routes.hpp"

namespace cluster::calls {

// An empty `service` means all that the call shows.
Op<std::vector<IngressRouteInfo>> list_ingress_routes(Call, std::string service);

// Says why none of these ingresses serves the route. It is empty if one does, or if none is in the
// route's groups, because some ingresses do not report.
std::string problem_of_ingresses(const ExposeSettings&, const std::vector<wire::IngressReport>&);

// Returns a warning for each address of the service that the `next` settings no longer route.
std::vector<std::string> dropped_route_warnings(const ServiceRecord&, const ServiceSettings& next);

}  // namespace cluster::calls
