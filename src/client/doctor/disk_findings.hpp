// The findings of `cluster doctor` about what fills the disks of agents.
#pragma once

#include <vector>

#include "client/call.hpp"
#include "cluster/client/monitoring.hpp"

namespace cluster::calls {

Op<std::vector<Finding>> check_full_disks(Call);

}  // namespace cluster::calls
