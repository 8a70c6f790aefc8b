// The call of `Client` that lists ingress routes.
#pragma once

#include <string>
#include <vector>

#include "client/call.hpp"
#include "cluster/client/routes.hpp"

namespace cluster::calls {

// An empty `service` means all that the call shows.
Op<std::vector<IngressRouteInfo>> list_ingress_routes(Call, std::string service);

}  // namespace cluster::calls
