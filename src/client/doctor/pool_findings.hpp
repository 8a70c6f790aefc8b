// Finds the problems of node pools.
#pragma once

#include <vector>

#include "client/call.hpp"
#include "cluster/client/monitoring.hpp"

namespace cluster::calls {

Op<std::vector<Finding>> check_pools(Call);

}  // namespace cluster::calls
