// Finds the workloads whose identity no longer works, for `doctor`.
#pragma once

#include <vector>

#include "client/call.hpp"
#include "cluster/client/monitoring.hpp"

namespace cluster::calls {

Op<std::vector<Finding>> check_lapsed_workloads(Call);

}  // namespace cluster::calls
