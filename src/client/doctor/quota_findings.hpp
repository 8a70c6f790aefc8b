// Finds the limits of roles that name a resource which no agent offers.
#pragma once

#include <vector>

#include "client/call.hpp"
#include "cluster/client/monitoring.hpp"

namespace cluster::calls {

Op<std::vector<Finding>> check_quota_names(Call);

}  // namespace cluster::calls
