// Finds the limits and shares that are nearly used up, and names who uses them.
#pragma once

#include <vector>

#include "client/call.hpp"
#include "cluster/client/monitoring.hpp"

namespace cluster::calls {

Op<std::vector<Finding>> check_shared_limits(Call);

}  // namespace cluster::calls
