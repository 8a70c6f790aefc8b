// Finds the ingresses that are down, or cannot open the port of a route.
#pragma once

#include <vector>

#include "client/call.hpp"
#include "cluster/client/monitoring.hpp"

namespace cluster::calls {

Op<std::vector<Finding>> check_ingresses(Call);

}  // namespace cluster::calls
