// Finds what keeps external clients from services: ingresses that are down or cannot open the port
// of a route, and ports that will close.
#pragma once

#include <vector>

#include "client/call.hpp"
#include "cluster/client/monitoring.hpp"

namespace cluster::calls {

Op<std::vector<Finding>> check_ingresses(Call);

// Reports what the next version will change for the ports of services from before state format 13.
Op<std::vector<Finding>> check_ports_of_old_services(Call);

}  // namespace cluster::calls
